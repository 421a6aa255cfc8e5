package layer

import "sync"

// Parallel calls f with each number below n, all at once, and returns their results.
func Parallel(n int, f func(i int) error) []error {
	errs := make([]error, n)
	var others sync.WaitGroup
	for i := 1; i < n; i++ {
		others.Go(func() { errs[i] = f(i) })
	}
	if n > 0 {
		errs[0] = f(0)
	}
	others.Wait()
	return errs
}
