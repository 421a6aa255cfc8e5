package backup

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/limits"
)

// kept returns the days of the backups that a retention keeps.
func kept(t *testing.T, f *Folder, r Retention, all []*Backup) (days []int) {
	expired, _, err := f.Expired(t.Context(), r, all, time.UTC)
	require.NoError(t, err)
	for day, b := range all {
		if len(expired) > 0 && expired[0] == b {
			expired = expired[1:]
		} else {
			days = append(days, day)
		}
	}
	return days
}

func chunkOf(text string) Sum { return sumOf(append([]byte(text), zeroChunk()[len(text):]...)) }

func TestDamagedBackupTakesThePlaceOfNoGoodOne(t *testing.T) {
	m := newMemory(nil)
	f := newFolder("", m)
	var all []*Backup
	for day, text := range []string{"a", "b", "c", "d", "d"} {
		b, err := add(f, day, chunkSize, nil, change{0, 0, []byte(text)})
		require.NoError(t, err)
		all = append(all, b)
	}
	require.Equal(t, []int{3, 4}, kept(t, f, Retention{Last: 2}, all))
	delete(m.now, chunkOf("d").path())
	require.Equal(t, []int{1, 2, 3, 4}, kept(t, f, Retention{Last: 2}, all))
	require.Equal(t, []int{2, 4}, kept(t, f, Retention{Daily: 1}, all))
	_, damaged, err := f.Expired(t.Context(), Retention{Last: 1}, all, time.UTC)
	require.NoError(t, err)
	require.Len(t, damaged, 1)

	m.fail = m.count + 1
	_, _, err = f.Expired(t.Context(), Retention{Last: 1}, all, time.UTC)
	require.ErrorIs(t, err, errInjected)
}

func TestBackupThatLacksAPartTakesThePlaceOfNoneThatHasIt(t *testing.T) {
	// Each word is a backup, and each letter a volume. A capital one was skipped, and ! is damage.
	for series, want := range map[string][]int{
		"ab ab aB aB":  {1, 3},
		"AB AB!":       {0, 1},
		"Ab Ab! aB":    {0, 2},
		"ab ab! aB aC": {0, 2, 3},
		"aB aB ab":     {2},
		"ab Ab aB AB":  {0, 1, 2, 3},
		"ab aB aC":     {0, 1, 2}, // b was moved
		"ab a a":       {2},       // b was removed
		"Abc Abc AbC":  {1, 2},
	} {
		var all []*Backup
		for day, word := range strings.Fields(series) {
			v := &VM{Definition: "disks:\n"}
			word, damaged := strings.CutSuffix(word, "!")
			if damaged {
				v.Disks = []Disk{{Number: 9, Index: []Sum{{1}}}}
			}
			for n, c := range word {
				v.Definition += fmt.Sprintf("- {volume: main/%c}\n", c|0x20)
				if c >= 'a' {
					v.Disks = append(v.Disks, Disk{Number: n})
				}
			}
			v.Definition += "- {ram: 1M}\n"
			all = append(all, &Backup{ID: fmt.Sprint(day), Name: "db", Made: someDay.AddDate(0, 0, day), VM: v})
		}
		require.Equal(t, want, kept(t, newFolder("", newMemory(nil)), Retention{Last: 1}, all), series)
	}

	var all []*Backup
	for day, omitted := range [][]string{nil, nil, {"the settings of node b: timeout"}, {"the settings of node b: refused"}} {
		all = append(all, &Backup{ID: fmt.Sprint(day), Name: SettingsName, Made: someDay.AddDate(0, 0, day), Settings: &Settings{Omitted: omitted}})
	}
	require.Equal(t, []int{1, 3}, kept(t, newFolder("", newMemory(nil)), Retention{Last: 1}, all))
}

func TestDamagedChunkIsStoredAgain(t *testing.T) {
	m := newMemory(nil)
	f := newFolder("", m)
	_, err := add(f, 0, chunkSize, nil, change{0, 0, []byte("a")})
	require.NoError(t, err)
	name := chunkOf("a").path()
	for day, damage := range [][]byte{m.now[name][:10], encoder().EncodeAll([]byte("other"), nil), {}} {
		m.now[name] = damage
		b, err := add(f, 1+day, chunkSize, nil, change{0, 0, []byte("a")})
		require.NoError(t, err)
		require.NoError(t, f.Verifier().Verify(t.Context(), b))
	}
}

func TestPruneKnowsVMsWithTheNamesOfOtherFiles(t *testing.T) {
	for _, name := range []string{"lock", "partial", "x.tmp", "x.json", "desktop.ini", "Thumbs.db"} {
		m := newMemory(nil)
		f := newFolder("", m)
		b, err := add(f, 0, chunkSize, nil, change{0, 0, []byte("a")})
		require.NoError(t, err)
		first := b.ID
		b.Name = name
		require.NoError(t, f.Commit(b))
		m.now["backups/Desktop.ini"], m.now["chunks/Thumbs.db"] = nil, nil
		m.now["chunks/@eaDir/index/SYNO"], m.now["backups/@eaDir/web.json"] = nil, nil
		_, err = f.Prune(t.Context(), []string{first})
		require.NoError(t, err)
		require.NoError(t, f.Check(t.Context(), b), name)
	}
}

// On a file system that ignores case, the backups of Web lie in the directory of web.
func TestFindTellsNamesApartThatShareADirectory(t *testing.T) {
	f := newFolder("", newMemory(nil))
	web, err := add(f, 0, chunkSize, nil)
	require.NoError(t, err)
	other := *web
	other.Name, other.Made = "Web", someDay.AddDate(0, 0, 1)
	require.NoError(t, f.write("backups/web/later.json", &other))
	found, err := f.Find("web")
	require.NoError(t, err)
	require.Equal(t, web.ID, found.ID)

	require.NoError(t, f.write("backups/renamed/first.json", web))
	_, err = f.Find("renamed")
	require.NoError(t, err)
}

// Check passes a chunk that is cut short, and verify cannot set one aside in a read-only folder.
func TestNoBackupIsRemovedForOneWithAnUnnoticedDamage(t *testing.T) {
	m := newMemory(nil)
	f := newFolder("", m)
	var all []*Backup
	for day, text := range []string{"a", "b", "c", "d"} {
		b, err := add(f, day, 2*chunkSize, nil, change{0, 0, []byte("shared")}, change{chunkSize, 0, []byte(text)})
		require.NoError(t, err)
		all = append(all, b)
	}
	cut := func(text string) { m.now[chunkOf(text).path()] = m.now[chunkOf(text).path()][:10] }
	cut("shared")
	require.Equal(t, []int{3}, kept(t, f, Retention{Last: 1}, all))
	require.Contains(t, m.now, chunkOf("shared").path(), "what all backups share is not read")

	cut("c")
	cut("d")
	expired, damaged, err := f.Expired(t.Context(), Retention{Last: 1}, all, time.UTC)
	require.NoError(t, err)
	require.Equal(t, []*Backup{all[0], all[2]}, expired)
	require.Len(t, damaged, 1)
	require.ErrorIs(t, damaged[0], ErrDamaged)
}

func TestBackupOfAnotherClusterVouchesForNone(t *testing.T) {
	m := newMemory(nil)
	f := newFolder("", m)
	var all []*Backup
	for day, text := range []string{"a", "b", "c"} {
		b, err := add(f, day, chunkSize, nil, change{0, 0, []byte(text)})
		require.NoError(t, err)
		all = append(all, b)
	}
	all[1].Origin = "another cluster"
	m.now[chunkOf("c").path()] = []byte("noise")
	require.Equal(t, []int{0, 1, 2}, kept(t, f, Retention{Last: 1}, all))
}

// oversized has a file that is too large to be read, until it is renamed.
type oversized struct {
	*memory
	name string
}

func (o oversized) Read(name string) ([]byte, error) {
	data, err := o.memory.Read(name)
	if err == nil && name == o.name {
		return nil, limits.ErrTooLarge
	}
	return data, err
}

func TestOversizedChunkIsSetAside(t *testing.T) {
	m, sum := newMemory(nil), chunkOf("a")
	_, err := add(newFolder("", m), 0, chunkSize, nil, change{0, 0, []byte("a")})
	require.NoError(t, err)
	_, err = newChunks(oversized{m, sum.path()}).get(sum, chunkSize)
	require.ErrorIs(t, err, ErrDamaged)
	require.NotContains(t, m.now, sum.path(), "the next backup would rely on it")
}
