"""`clog append --lines` appends a prefix of its input with members of 0.5.0, too, which know no chains.

    chains_050.py build/cmd/clogd
"""

import versions  # before the next one: it puts tests/system on the path
from chains import Chains


class AllOld(Chains, versions.UpgradeTest):
    new = ()

    def add_member(self, number, *more):
        member = super().add_member(number, *more)
        member.level = 5
        if number in self.new:
            member.put(versions.NEW)
        return member


class OldLeader(AllOld):
    new = 2, 3


class OldFollowers(AllOld):
    new = 1,


if __name__ == "__main__":
    versions.main("0.5.0")
