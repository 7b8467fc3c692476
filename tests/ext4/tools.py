"""Everyday programs, and the uses in which keys/ is known to differ."""

from cases import BIG, NEW, OLD, TEXT, by_rename, case

VI = "vi -u NONE -N -es -c 'set writebackup swapfile backupskip= {}' -c 'edit keys/a' -c s/old/new/ {} -c wq"
REPLACE = """python3 -c 'import os, tempfile
with tempfile.NamedTemporaryFile(dir="keys", delete=False) as file: file.write(b"new\\n")
os.replace(file.name, "keys/a")'"""
INSTALL = "install text keys/a"
FOLDER_LOCK = "flock keys/ flock -n other/ echo free || true"
OPEN = "exec 3< keys/a; echo more >> keys/a; cat <&3"
SETTING = b"[a]\n\tb = c\n"


def seen(script, records=None, **more):
    """Once the script has ended, the other member must have what it wrote."""
    case(script + " && cksum other/*", records, **more)


seen("sed -i s/old/new/ keys/a", by_rename("sed*", NEW))
seen("sed -i.bak s/old/new/ keys/a", [("sed*", NEW), ("a.bak", OLD), ("a", None), ("a", NEW), ("sed*", None)])
seen("sed -i 'r pause' keys/a", by_rename("sed*", OLD))
seen("sed -n 'w keys/b' text")
seen(VI.format("backupcopy=yes", "-c 'r !cat pause'"), like=INSTALL)
seen(VI.format("backupcopy=auto", ""), like=INSTALL)
seen(REPLACE, by_rename("tmp*", NEW))
seen("printf '%s\\n' s/old/new/ w q | ed -s keys/a")

seen("cp text keys/a && cp big keys/b && cp -a text keys/")
case("cp text keys/a@$(getfattr --only-values -n user.clog.offset keys/a)", [("a", TEXT)], output="")
seen("cp keys/a keys/b && cp other/a keys/c")
seen("cp -n text keys/a; cp keys/a keys/a; true")
seen("cp -b text keys/a", [("a~", OLD), ("a", None), ("a", TEXT)])
seen("cp --remove-destination text keys/a", like=INSTALL)
seen("truncate -s 100000 holes && echo end >> holes && cp --sparse=always holes keys/a")
seen("cp big keys/b && cp -r keys/. copy && diff -r copy other/")

case(INSTALL)
seen("install -m 600 text keys/b")
seen("mv text keys/a", like=INSTALL)
seen("mv text keys/b")
seen("mv keys/a keys/b", [("b", OLD), ("a", None)])
seen("{ mv keys/a keys/b; echo more; } >> keys/a", [("b", OLD), ("a", None), ("b", OLD + b"more\n")])
seen("cp text keys/b && mv -n keys/b keys/a; mv keys/b keys/a", by_rename("b", TEXT))
case("mv keys/a here && cat here && ls other")
case("rm keys/a && ls other; rm keys/a; rm -f keys/a")
case("cp text keys/b && find keys/ -type f -delete && ls other", [("b", TEXT), ("[ab]", None), ("[ab]", None)])

seen("rsync -a text keys/a", by_rename(".a.*", TEXT))
seen("rsync --inplace big keys/a")
seen("mkdir from && cp text from/b && rsync -r --delete from/ keys/", [("a", None), *by_rename(".b.*", TEXT, "b")])
seen("rsync -a keys/ copy && rsync -ai keys/ copy && cat copy/a")
seen("rsync -a --checksum text keys/ && rsync -a --checksum text other/", by_rename(".text.*", TEXT, "text"))
seen("rsync -r --checksum text keys/ && rsync -ri --checksum text other/", by_rename(".text.*", TEXT, "text"))

seen("cp text a && tar -cf - a | tar -xf - -C keys/", like=INSTALL)
seen("tar -cf - text big | tar -xf - -C keys/")
seen("tar -cf - -C keys a | tar -xOf -")
case("touch keys/b && tar -C keys --remove-files -cf archive a b && ls keys && tar -tf archive",
     [("b", b""), ("a", None), ("b", None)])
case("cp big keys/b && tar -C keys --remove-files -cf - b | { cat pause; tar -xOf - | cksum; }; ls other",
     [("b", BIG), ("b", None)])

seen("git config --file keys/ini a.b c && git config --file other/ini a.b", by_rename("ini.lock", SETTING, "ini"))
seen("echo > other/ini.lock; git config --file keys/ini a.b c; echo $?")

seen("cat text pause big | tee keys/a keys/b > /dev/null")
seen("tee -a keys/a < text > /dev/null")
seen("dd if=text of=keys/a bs=1 count=2 seek=1 conv=notrunc status=none")
seen("dd if=text of=keys/a bs=100 seek=3 conv=fsync status=none")
case("truncate -s 2 keys/a && truncate -s 5000 keys/b")
seen("cp text keys/a && sort -r -o keys/a keys/a",
     [("a", TEXT), ("a", b"".join(sorted(TEXT.splitlines(True), reverse=True)))])
seen("split -n 3 text keys/part")
seen("awk '{ print > (\"keys/\" NR % 2) }' text")
seen("touch keys/a keys/b && ls keys")
case("grep -r old keys/ && stat -c '%n %s %F %h' keys/* && wc keys/a && test keys/a -ef keys/a")

# The page lists these.
case("sort keys/a > keys/a")
case(OPEN)
case("exec 3< keys/a 4< keys/a; echo newer > other/a; flock 4; stat -Lc %s /dev/fd/3; cat <&3", like=OPEN)
case("mkdir keys/b || ln keys/a keys/b || ln -s a keys/b")
case("{ cat big; echo new > other/a; } | dd of=keys/a conv=notrunc status=none", lambda records: len(records) == 2)
case("{ mv other/a other/b; echo more; } >> keys/a", [("b", OLD), ("a", None), ("a", b"more\n")],
     two_mounts=True)
case("echo new > keys/b@1")
case(FOLDER_LOCK, two_mounts=True)
case("""python3 -c 'import fcntl, os; fcntl.lockf(held := open("keys/a", "a"), fcntl.LOCK_EX)
os.wait() if os.fork() else fcntl.lockf(open("other/a", "a"), fcntl.LOCK_EX | fcntl.LOCK_NB)'""", like=FOLDER_LOCK,
     two_mounts=True)
case("""python3 -c 'import mmap; mmap.mmap(0, 0, prot=mmap.PROT_READ)' < keys/a""")
case("chmod +x keys/a; test -x keys/a")
case("rsync -a text keys/; rsync -ai text keys/", by_rename(".text.*", TEXT, "text"))
case("head -c 1044481 /dev/zero > keys/a")
