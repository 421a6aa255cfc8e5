# Provisions the domain example.org in a folder, and runs Samba's LDAP server. Its ports are fixed, so this runs
# in a network namespace of its own, and each port is offered as a Unix socket of that name in the folder.
#
# usage: samba.py FOLDER PASSWORD [OPTION=VALUE...]
import asyncio, logging, os, socket, subprocess, sys, time

from samba.auth import system_session
from samba.dsdb import DS_DOMAIN_FUNCTION_2008_R2
from samba.param import LoadParm
from samba.provision import provision

folder, password, options = sys.argv[1], sys.argv[2], sys.argv[3:]
config = folder + "/etc/smb.conf"
settings = LoadParm()
settings.set("log file", folder + "/log")
# samba-tool would also set ACLs on sysvol, which needs more users than the namespace has.
provision(logging.getLogger(), system_session(), smbconf=config, lp=settings, targetdir=folder, serverrole="dc",
          realm="EXAMPLE.ORG", domain="CORP", hostname="dc1", hostip="127.0.0.1", dns_backend="NONE",
          adminpass=password, dom_for_fun_level=DS_DOMAIN_FUNCTION_2008_R2, skip_sysvolacl=True)

options += ["server services=ldap", "interfaces=127.0.0.1", "bind interfaces only=yes", "log file=" + folder + "/log",
            "pid directory=" + folder, "ncalrpc dir=" + folder + "/ncalrpc"]
server = subprocess.Popen(["/usr/sbin/samba", "--foreground", "--no-process-group", "--debug-stdout", "--model=single", "-s", config]
                          + ["--option=" + o for o in options])
PORTS = (3269, 389, 636)
for port in PORTS:
    while socket.socket().connect_ex(("127.0.0.1", port)) != 0:
        if server.poll() is not None:
            sys.exit("samba has ended")
        time.sleep(0.1)


async def copy(source, to):
    try:
        while data := await source.read(65536):
            to.write(data)
            await to.drain()
    except OSError:
        pass
    to.close()


async def forward(port, reader, writer):
    inner_reader, inner_writer = await asyncio.open_connection("127.0.0.1", port)
    await asyncio.gather(copy(reader, inner_writer), copy(inner_reader, writer))


async def serve():
    for port in PORTS:
        await asyncio.start_unix_server(lambda r, w, port=port: forward(port, r, w), os.path.join(folder, str(port)))
    print("ready", flush=True)
    await asyncio.Event().wait()


asyncio.run(serve())
