"""Extreme values in every operand and flag of `daybook help` never end a command by a signal or hang it."""

import re
import sys

from support.harness import Suite, until
from support.sandbox import SERVE_FLAGS, Sandbox, expect_no_crash
from support.wire import event, holds, json_lines

INTEGERS = [str(number) for number in (0, -1, 1, 2**31, 2**32, 2**63 - 1, 2**63, 2**64 - 2, 2**64 - 1)]
NUMBERS = ["", *INTEGERS, "nan", "inf"]
TEXTS = ["", b"\xff\xcc\x81/\xc3", "9" * 70_000]
TIMES = [
    "",
    "0001-01-01T00:00:00+23:59",
    "0001-01-01",
    "9999-12-31T23:59:59.999999Z",
    "9999-12-31T23:59-23:59",
]
# None of these has both a host and a valid port, so nothing can be dialled.
ADDRESSES = ["", ":", "[", b"\xff", "127.0.0.1:65536", "http://[", "https://:1", "0=", "4294967296=:", "@"]
VALUES = {
    "TIME": TIMES + [f"{number}d" for number in (0, 100_000, 2**63)],
    "POLICY": [f"{kind}:{n}" for kind in ("newer-than", "expire") for n in (*NUMBERS, 36_500, 3_650_000)],
    "APPLICATION:DAYS": TEXTS + [":", *(f"planox2:{number}" for number in NUMBERS)],
    "N|Nd": NUMBERS + ["d", "10000d", f"{2**63 - 1}d"],
    "FILTER": TEXTS
    + [f"longer_than:{number}" for number in (*NUMBERS, "1e308", 2**63 // 10**6)]
    + [f"{name}:{time}" for name in ("since", "recorded_until") for time in TIMES],
    "CURSOR": TEXTS + ["A" * 32, "_" * 32],
    "NAMES": TEXTS + [",", "=", "::", "unique_id=,=notes"],
    "COMMAND": ["", "exit 255"],
    "DURATION": [*TEXTS, "s", "1h1d", *(f"{number}{unit}" for number in INTEGERS for unit in "sd")],
    "EXPRESSION": [*TEXTS, "* * * *", "0 0 30 2 *", "*/0 * * * *", f"0-{2**64} * * * *", "@"],
    "ADDRESS[/BITS]": ADDRESSES + [f"127.0.0.1/{bits}" for bits in (-1, 0, 33, 2**63 - 1)] + ["::1/129"],
}
NUMBER_PLACEHOLDERS = {"N", "N|off", "SEQ", "SEQUENCE", "SECONDS", "DAYS", "ID", "NODE", "FILE|FIRST-INDEX"}
# Flags that many commands read by the same code, and the one that stands for the others. Likewise
# `create` stands for `update`, and `serve` for the other servers.
SHARED_FLAGS = dict.fromkeys(("--to", "--token-file", "--ca", "--as"), "status") | {"--wait": "append"}
SERVERS = ("serve", "node", "gateway")


def edge_values(placeholder):
    if placeholder in VALUES:
        return VALUES[placeholder]
    if re.search("ADDRESS|HOST|URL", placeholder):
        return ADDRESSES
    return NUMBERS if placeholder in NUMBER_PLACEHOLDERS else TEXTS


def commands(box):
    """Name, operand placeholders, and flags with their placeholders, as the help lists them."""
    for name in re.findall(r"^  (\S+(?: \S+)?)  ", box.run("help").expect(0).output, re.MULTILINE):
        text = box.run(*name.split(), "--help").expect(0).output
        operands = re.search(rf"^usage: daybook {name}(.*) \[FLAGS\]", text, re.MULTILINE)[1]
        flags = re.findall(r"^  (--\S+) (\S+)", text.split("\nexamples:")[0], re.MULTILINE)
        yield name, [word.strip("[]") for word in operands.split()], dict(flags)


def good_arguments(box):
    """Operands and flags with which a command gets as far as it can. Other operands are `missing`."""
    root, member = box.root, f"1=127.0.0.1:{box.port + 1}"
    return {
        "append": ([root / "events.ndjson"], {}),
        "run": (["true"], {"--script": "job", "--spool": root / "spool"}),
        "history": (["run"], {}),
        "search": (["Nightly"], {}),
        "report": (["scripts"], {}),
        "token create": ([], {"--application": "planox2"}),
        "user create": (["ada@example.com"], {"--record": "client"}),
        "user update": (["ada@example.com"], {}),
        "role create": (["planox2/auditor"], {}),
        "role update": (["planox2/client"], {}),
        "application update": (["planoorder"], {}),
        "can": (["planox2/client", "audit_events_fmp/index"], {}),
        "alert check": (["/dev/null"], {}),
        "sink create": (["sink", f"http://{box.address}"], {"--kind": "webhook"}),
        "scripts dismiss": (["Nightly"], {}),
        **{f"monitor {verb}": (["known"], {}) for verb in ("show", "mute", "unmute", "test", "preview")},
        "monitor update": (["known"], {"--failures": "2"}),
        "hold add": (["held"], {"--reason": "case"}),
        "erase": ([], {"--reason": "request", "--search": "absent", "--at-most": "1"}),
        "backup": (["backup"], {}),
        "restore": ([root / "backup"], {"--data": "new", "--members": member}),
        "verify": ([root / "backup"], {"--key": (root / "backup/log.vkey").read_text().strip()}),
        "segment inspect": (["1"], {"--data": root / "backup"}),
        "member add": (["2"], {"--address": ":"}),
        "member move": (["2"], {"--address": ":"}),
        "setup": ([], {"--hosts": "127.0.0.1,127.0.0.2,127.0.0.3"}),
        "init cluster": ([], {"--genesis": "genesis", "--admin-token-file": "token", "--members": member}),
        "init node": ([], {"--genesis": root / "genesis", "--node": "1", "--data": "new"}),
        "tls issue": ([], {"--dir": root / "tls", "--node": "1"}),
        "tls renew": ([], {"--dir": root / "tls"}),
    }


def words(name, operands, flags):
    pairs = [word for pair in flags.items() for word in pair]
    return [*name.split(), *pairs, "--", *operands]


def sweep_command(box, name, placeholders, flags, good):
    operands, good_flags = good.get(name, (["missing"] * len(placeholders), {}))
    for place, placeholder in enumerate(placeholders):
        for value in edge_values(placeholder):
            yield box.run(*words(name, [*operands[:place], value, *operands[place + 1 :]], good_flags))
    for flag, placeholder in flags.items():
        if SHARED_FLAGS.get(flag, name) != name or name.endswith(" update") and flag != "--email":
            continue
        for value in edge_values(placeholder):
            # `tls issue` refuses to replace a certificate before it looks at the other flags.
            for path in (box.root / "tls").glob("node-*") if name == "tls issue" else ():
                path.unlink()
            yield box.run(*words(name, operands, good_flags | {flag: value}))


def sweep_server(box, name, flags, good_flags, port):
    """A server that accepts a value has to become ready with it, and stop in order."""
    for flag, placeholder in flags.items():
        for value in edge_values(placeholder):
            with box.start(*words(name, [], good_flags | {flag: value}), port=port) as result:
                pass
            yield result


def check_servers(suite, box, listed):
    root, node_address = box.root, f"127.0.0.1:{box.port + 1}"
    flags = {name: flags for name, _, flags in listed if name in SERVERS}
    small = dict(zip(SERVE_FLAGS[::2], SERVE_FLAGS[1::2], strict=True))
    node = small | {"--data": root / "node", "--listen": node_address}
    node["--http-listen"] = f"127.0.0.1:{box.port + 2}"

    def sweep(name, good_flags, port):
        own = {
            flag: value
            for flag, value in flags[name].items()
            if name == "serve" or flag not in flags["serve"]
        }
        with suite.check(name):
            expect_no_crash([(name, result) for result in sweep_server(box, name, own, good_flags, port)])

    sweep("serve", small | {"--data": root / "small"}, box.port)
    box.run("init", "node", "--genesis", root / "genesis", "--node", "1", "--data", root / "node").expect(0)
    sweep("node", node, box.port + 2)
    with box.start(*words("node", [], node), port=box.port + 2):
        sweep("gateway", {"--genesis": root / "genesis"}, box.port)

    with suite.check("variables of the environment"):
        results = []
        for value in ("", "-1", str(2**63 - 1), "\udcff"):
            names = (
                "COLUMNS",
                "LANG",
                "TZ",
                "TZDIR",
                "WATCHDOG_USEC",
                "XDG_CONFIG_HOME",
                "CREDENTIALS_DIRECTORY",
            )
            variables = dict.fromkeys(names, value)
            with box.start("serve", "--data", root / "data", *SERVE_FLAGS, **variables) as server:
                for command in (
                    ("segment", "list", "--data", root / "backup"),
                    ("history", "run"),
                    ("login",),
                ):
                    results.append((ascii(value), box.run(*command, **variables)))
            results.append((ascii(value), server))
        expect_no_crash(results)


def main():
    suite = Suite()
    with Sandbox() as box:
        root = box.root
        listed = list(commands(box))
        holds(
            len(listed) > 60 and all(flags for name, _, flags in listed if name in SERVERS),
            "the help is read",
        )
        (root / "events.ndjson").write_bytes(json_lines([event("run"), event("held")]))
        box.run("tls", "make-ca", "--dir", root / "tls").expect(0)
        founding = ("--admin-token-file", root / "token", "--members", f"1=127.0.0.1:{box.port + 1}")
        box.run("init", "cluster", "--genesis", root / "genesis", *founding).expect(0)
        with suite.check("the server outlives all commands"), box.serving(root / "data"):
            box.run("append", root / "events.ndjson").expect(0)
            # A backup has the log's key once there is a checkpoint.
            until(
                lambda: box.run("backup", root / "backup").expect(0) and (root / "backup/log.vkey").exists(),
                120,
                "a signed backup",
                pause=0.2,
            )
            box.run("monitor", "create", "known").expect(0)
            good = good_arguments(box)
            for name, operands, flags in listed:
                # `config` reads the flags of the servers by their own code. `demo` is a server too.
                if name in (*SERVERS, "demo") or name.startswith("config "):
                    continue
                if results := [(name, result) for result in sweep_command(box, name, operands, flags, good)]:
                    with suite.check(name):
                        expect_no_crash(results)
            with suite.check("a host that is too long for TLS"):
                # A long spelling of 127.0.0.1, in hexadecimal.
                box.run("status", "--to", f"https://0x{'0' * 300}7f.0.0.1:{box.port}").expect(3, "TLS")
        check_servers(suite, box, listed)
    return suite.finish()


if __name__ == "__main__":
    sys.exit(main())
