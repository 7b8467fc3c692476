"""Programs that must notice a change at the other member."""

from cases import NEW, TEXT, by_rename, case

BOTH = [("a", b"newer\n"), *by_rename("b", TEXT)]
NGINX = """echo 'user root; daemon off; master_process off; pid pid; events {} http { access_log off; sendfile %s;
    client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
    open_file_cache max=9; open_file_cache_valid 0; server { listen unix:socket; root keys; } }' > conf
nginx -p . -e errors -c conf & await curl -so /dev/null --unix-socket socket http://localhost/a
get() { curl -sSf --unix-socket socket http://localhost/a | cksum; }
get; pause; echo newer > other/a; get; cp text other/b; mv other/b other/a; get; rm other/a; get"""
TAIL = "tail -s 0.02 -F keys/a > seen 2> /dev/null & await grep -qs old seen; "
WATCH = "inotifywait -m --format '%e %f' {} > seen 2> said & await grep -qs established said; pause; "
APART = "unshare -m bash"


def bound(script, records=None):
    case("touch bound; mount --bind keys/a bound; " + script, records, shell=APART)


case(TAIL + "pause; echo new > other/b; mv other/b other/a; await grep -q new seen; cat seen", by_rename("b", NEW))
case(TAIL + "rm other/a; pause; echo newer > keys/a; await grep -q newer seen; cat seen", [("a", None), BOTH[0]])
case(TAIL + "pause; echo more >> other/a; await grep -q more seen; echo last >> keys/a; await grep -q last seen; "
     "sort -u seen", [("a", b"old\nmore\n"), ("a", b"old\nmore\nlast\n")])
case("{ tail -F keys/a & } 2> /dev/null | { read -r x; echo more >> keys/a; head -n 1; }")

for sendfile in "on", "off":
    case(NGINX % sendfile, [*BOTH, ("a", None)])

for folder in "keys", "other":
    case(WATCH.format("keys/") + f"echo new > {folder}/b; await grep -q 'CREATE b' seen; "
         f"await grep -q 'CLOSE_WRITE,CLOSE b' seen; cat keys/b; rm {folder}/a; await grep -q 'DELETE a' seen; ls keys")
    case(WATCH.format("keys/a") + f"echo new > {folder}/a; await grep -q MODIFY seen; cat keys/a")
    bound(f"cat bound; pause; echo newer > {folder}/a; stat -c %s bound; cat bound")
case(WATCH.format("keys/a") + "exec 3< keys/a; for v in 1 2; do : > seen; echo $v > other/a; "
     "await grep -qa MODIFY seen; cat keys/a; done", [("a", b"1\n"), ("a", b"2\n")])
bound("echo new > bound; pause; echo more >> bound; cat other/a bound", [("a", NEW), ("a", NEW + b"more\n")])
bound("exec 3< bound; pause; echo newer > other/a; cat bound")
case("mkdir bound; mount --bind keys/ bound; pause; echo new > other/b; sed -i s/old/new/ bound/a; grep new bound/*",
     [("b", NEW), *by_rename("sed*", NEW)], shell=APART)
