# SPDX-License-Identifier: LGPL-2.1-or-later
"""Prints a list for ../differential.sh: valid commands, changed by repeated, abbreviated and unknown words.

Usage: arguments.py SEED. The words avoid the differences that the man pages list.
"""
import random
import sys

LONG = {
    "m": "mode", "p": "portal", "T": "targetname", "I": "interface", "o": "op", "t": "type",
    "n": "name", "v": "value", "r": "sid", "R": "rescan", "P": "print", "D": "discover",
    "l": "login", "L": "loginall", "u": "logout", "U": "logoutall", "s": "stats", "d": "debug",
    "S": "show", "V": "version", "h": "help", "i": "interval",
}
NODE = "-m node -T $none -p $first"
SID = '-r "$(sid $none $first)"'
ISCSIADM = [
    "-m node", "-m node -P 1", NODE, f"{NODE} -o show", f"{NODE} -u", f"{NODE} -R", f"{NODE} -s",
    "-m node -T $none -p $second -l", "-m node -T $none -p $second -o delete",
    "-m node -T $none -p 10.0.1.2:3261,1 -o new",
    f"{NODE} -o update -n node.session.scan -v manual", "-m node -U all",
    "-m session", "-m session -P 1", "-m session -R", "-m session -u", f"-m session {SID}",
    f"-m session {SID} -u", f"-m session {SID} -o update -n node.session.scan -v manual",
    "-m discovery", "-m discovery -t st -p $first", "-m discovery -t sendtargets -p $second -o new",
    "-m discovery -p $first", "-m discoverydb", "-m discoverydb -t st -p $first -D",
    "-m discoverydb -t st -p $first", "-m discoverydb -t st -p $second -o new",
    "-m discoverydb -t st -p $first -o update -n discovery.sendtargets.reopen_max -v 2",
    "-m iface", "-m iface -I san1", "-m iface -I san2 -o new", "-m iface -I san1 -o delete",
    "-m iface -I san1 -o update -n iface.initiatorname -v $prefix:other",
]
ISCSIADM_EXTRA = [
    "-o del", "-o nosuch", "-o NEW", "-o show", "-o nonpersistent", "-o login", "-o update",
    "-o delete", "-o new", "-n nosuch", "-v 1", "-P 0", "-P 1", "-P x", "-d 0", "-S", "-R", "-s",
    "-u", "-D", "-i 1", "-t nosuch", "-t st", "-m nosuch", "-m nod", "-m node", "-m session", "-V",
    "-h", "-I default", "-Z", "--nosuch", "word", "--", "-",
]
MULTIPATH = [
    "-l", "-ll", "-ll $wwid", "-l -v 1", "-f $wwid", "-F", "-r", "-r $wwid", "-d", "-t", "-T",
    "-c $disk", "-C $node", "-a $disk", "-w $disk", "-W", "-h",
]
MULTIPATH_EXTRA = [
    "-r", "-d", "-D", "-B", "-e", "-q", "-i", "-t", "-h", "-l", "-ll", "-lll", "-lx", "-F", "-M 1",
    "-R 1", "-R x", "-v 0", "-v 2", "-v x", "-v -1", "-Z", "--help", "--",
]


def options(text):
    """Splits "-m node -l word" into [["-m", "node"], ["-l"], ["word"]]; a value follows a letter."""
    result = []
    for word in text.replace(SID, "-r SID").split():
        if result and len(result[-1]) == 1 and result[-1][0][1:] in list("mpTIotnvrPLUdiMR") \
                and (not word.startswith("-") or word[1:].isdigit()):
            result[-1].append(word)
        else:
            result.append([word])
    return result


def spell(rng, option):
    """Returns an option of iscsiadm in its short, long or abbreviated form."""
    name = LONG.get(option[0][1:]) if option[0].startswith("-") else None
    form = rng.choice(["short"] * 5 + ["joined", "long", "equals", "abbreviated"])
    if not name or form in ("short", "joined"):
        return ("" if form == "joined" else " ").join(option)
    if form == "abbreviated":
        name = name[:rng.randint(min(2, len(name)), len(name))]
    return ("=" if form == "equals" else " ").join([f"--{name}"] + option[1:])


def mutate(rng, base, extras):
    words = options(base)
    for _ in range(rng.choice([1, 1, 2])):
        kind = rng.choice(["add"] * 5 + ["repeat", "move"])
        if kind == "add":
            word = options(rng.choice(extras))[0]
        elif kind == "repeat":
            word = rng.choice(words)
        else:
            word = words.pop(rng.randrange(len(words)))
        words.insert(rng.choice([len(words), rng.randint(0, len(words))]), word)
    return words


def iscsiadm(rng):
    base = rng.choice(ISCSIADM)
    words = mutate(rng, base, ISCSIADM_EXTRA)
    line = " ".join(spell(rng, word) for word in words).replace("SID", SID[3:])
    modes = [word for word in words if word[0] == "-m"]
    # open-iscsi skips an option if another argument precedes -m. It also has its own order of errors
    # for the settings of an iface in a node record, and for a new iface called default.
    if any(word in (["word"], ["-"]) for word in words[:words.index(modes[-1])]):
        return line, None
    if "-m iface -I" in base and (["-I", "default"] in words or ["-m", "node"] in words):
        return line, None
    return line, "-I default " if "-m discovery -t" in base or "-D" in base else ""


def multipath(rng):
    words = mutate(rng, rng.choice(MULTIPATH), MULTIPATH_EXTRA)
    line = " ".join(" ".join(word) for word in words)
    return line, None if "-- -" in line else ""


def print_lines(rng, program, count):
    """program() returns a line and the words to put before it, or None to omit the line."""
    lines = set()
    while len(lines) < count:
        line, prefix = program(rng)
        if line not in lines and prefix is not None:
            print(f"try {program.__name__} {prefix}{line}")
        lines.add(line)


def main():
    rng = random.Random(int(sys.argv[1]))
    print("+ iscsiadm -m iface -I san1 -o new")
    print("+ iscsiadm -m discovery -t st -p $first -I default")
    print("+ iscsiadm -m node -T $one -o delete && iscsiadm -m node -T $none -p $first -l")
    print("+ save_baseline")
    print("try iscsiadm -m discovery --op=new --op=del --type sendtargets --portal $first")
    print("try iscsiadm -m discovery -t st -p $first -I default -I san1 -o update")
    print("try iscsiadm -m discovery -t st -p $first -o delete ## stale-records: stdout")
    print_lines(rng, iscsiadm, 300)
    print("+ iscsiadm -m node -T $two -l && await 2 'with 2 paths' && rm -r $work/baseline && save_baseline")
    print("+ link=/dev/disk/by-path/ip-$first-iscsi-$two-lun-0")
    print("+ wwid=$(/lib/udev/scsi_id -g -u $link) && disk=$(realpath $link)")
    print("+ node=$(realpath /dev/mapper/$wwid)")
    print("try multipath -ll $wwid nosuch")
    print("try multipath -l -p multibus -b /etc/multipath/bindings")
    print_lines(rng, multipath, 100)


main()
