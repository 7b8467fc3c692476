"""Links that are slow one way, as faults for nemesis.py."""

from typing import Any

from machine import ask, run, until


def narrow(harness: Any) -> None:
    """A follower's link to or from the leader carries 1.1 to 4 Mbit/s, until two records of 1 MB were tried over it."""
    leader = until(harness.leader, 60, "there is a leader")
    machine = harness.dice.choice([other for other in harness.members() if other is not leader])
    inward, kbit = harness.dice.random() < 0.5, harness.dice.randrange(1100, 4000)
    harness.say(f"{kbit} kbit/s {'to' if inward else 'from'} {machine.name}")
    # A queue holds back only what leaves a device, so the way in is narrowed at the bridge's end of the cable.
    tc, device = ("tc", f"dev b{machine.number}") if inward else (f"tc -n {machine.name}", "dev eth0")
    for words in (f"qdisc add {device} root handle 1: htb",
                  f"class add {device} parent 1: classid 1:1 htb rate 1gbit quantum 1500",
                  f"qdisc add {device} parent 1:1 tbf rate {kbit}kbit burst 16kb latency 200ms",
                  f"filter add {device} parent 1: protocol ip u32"
                  f" match ip {'src' if inward else 'dst'} {leader.address} flowid 1:1"):
        run(*f"{tc} {words}".split())
    large = f"{machine.mount}/large"
    ask("mkdir", "-p", large)
    for _ in range(2):
        ask("dd", "if=/dev/zero", f"of={large}/append", "bs=1000000", "count=1", "oflag=append", "conv=notrunc")
    run(*f"{tc} qdisc del {device} root".split())
    ask("sh", "-c", f"cat {large}/next > {large}/first; rmdir {large}")


FAULTS = {"narrow": narrow}
