"""Extreme values in every operand and flag of `daybook help all` never end a command by a signal or hang it."""

import contextlib
import re

import pytest
from support.dated_backups import undated
from support.harness import until
from support.sandbox import SERVE_FLAGS, Sandbox, expect_no_crash
from support.wire import event, json_lines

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
# Those with a test of their own, in the order of the help. One more test sweeps whatever else it lists.
COMMANDS = (
    *("append", "replay", "export", "history", "search", "report", "run", "collect filemaker"),
    *("filemaker scripts", "scripts", "scripts show", "scripts dismiss"),
    *(f"monitor {verb}" for verb in ("create", "update", "preview", "due", "show", "test", "mute", "unmute")),
    *("monitor delete", "incidents", "login", "logout", "token create", "token delete"),
    *(f"user {verb}" for verb in ("create", "list", "update", "delete")),
    *(f"{noun} {verb}" for noun in ("role", "application") for verb in ("create", "update", "delete")),
    *("can", "alert check", "alert set", "notification read"),
    *(f"sink {verb}" for verb in ("create", "test", "pause", "delete", "resume", "update", "skipped")),
    *("sink resend", "sink dismiss", "retention set", "compact", "hold add", "hold count", "hold delete"),
    *("erase", "backup", "restore", "verify", "segment list", "segment inspect", "segment verify"),
    *("tlog create-key", "tlog rotate-key", "status", "transfer", "doctor"),
    *(f"member {verb}" for verb in ("add", "move", "promote", "delete")),
    *("settings", "setup", "init cluster", "init node", "tls make-ca", "tls issue", "tls renew"),
)


def edge_values(placeholder):
    if placeholder in VALUES:
        return VALUES[placeholder]
    if re.search("ADDRESS|HOST|URL", placeholder):
        return ADDRESSES
    return NUMBERS if placeholder in NUMBER_PLACEHOLDERS else TEXTS


@pytest.fixture(scope="module")
def listed():
    """By command: its operands' placeholders, and its flags with theirs, as the help lists them."""
    found = {}
    with Sandbox() as box:
        commands = box.run("help", "all").expect(0).output
        for name in re.findall(r"^  (\S+(?: \S+)?)  ", commands, re.MULTILINE):
            text = box.run(*name.split(), "--help").expect(0).output
            operands = re.search(rf"^usage: daybook {name}(.*) \[FLAGS\]", text, re.MULTILINE)[1]
            flags = re.findall(r"^  (--\S+) (\S+?)(?:, -\w)?  ", text.split("\nexamples:")[0], re.MULTILINE)
            found[name] = [word.strip("[]") for word in operands.split()], dict(flags)
    assert len(found) > 60
    assert all(found[name][1] for name in SERVERS)
    return found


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
        "tls unpack": (["host.tar"], {"--dir": "new"}),
        "tls replace-peer-ca": ([], {"--dir": root / "tls", "--data": root / "data"}),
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


def found_cluster(box):
    founding = ("--admin-token-file", box.root / "token", "--members", f"1=127.0.0.1:{box.port + 1}")
    box.run("init", "cluster", "--genesis", box.root / "genesis", *founding).expect(0)


@pytest.fixture(scope="class")
def serving(box):
    """A server with events, a backup and a monitor. Closing this stops it, and expects exit code 0."""
    root = box.root
    (root / "events.ndjson").write_bytes(json_lines([event("run"), event("held")]))
    box.run("tls", "make-ca", "--dir", root / "tls").expect(0)
    found_cluster(box)
    with contextlib.ExitStack() as server:
        server.enter_context(box.serving(root / "data"))
        box.run("append", root / "events.ndjson").expect(0)
        # A backup has the log's key once there is a checkpoint.
        until(
            lambda: box.run("backup", undated(root / "backup")).expect(0) and (root / "backup/log.vkey").exists(),
            120,
            "a signed backup",
            pause=0.2,
        )
        box.run("monitor", "create", "known").expect(0)
        yield server


@pytest.mark.usefixtures("serving")
class TestCommands:
    @pytest.mark.parametrize("name", COMMANDS)
    def test_extreme_arguments_do_not_crash_a_command(self, box, listed, name):
        expect_no_crash(
            [(name, result) for result in sweep_command(box, name, *listed[name], good_arguments(box))]
        )

    def test_nor_any_other_command_of_the_help(self, box, listed):
        for name in listed:
            # `config` reads the flags of the servers by their own code. `demo` is a server too.
            # `host` would change this machine's service, so test_invitations.py gives it bad arguments.
            if name not in (*COMMANDS, *SERVERS, "demo") and not name.startswith(("config ", "host ")):
                results = sweep_command(box, name, *listed[name], good_arguments(box))
                assert [str(result) for result in results if result.crashed] == []

    def test_a_host_that_is_too_long_for_tls_is_refused(self, box):
        # A long spelling of 127.0.0.1, in hexadecimal.
        box.run("status", "--to", f"https://0x{'0' * 300}7f.0.0.1:{box.port}").expect(3, "TLS")

    def test_the_server_outlives_all_commands(self, serving):
        serving.close()


def sweep_server(box, listed, name, good_flags, port):
    """A server that accepts a value has to become ready with it, and stop in order."""
    results = []
    for flag, placeholder in listed[name][1].items():
        if name == "serve" or flag not in listed["serve"][1]:
            for value in edge_values(placeholder):
                with box.start(*words(name, [], good_flags | {flag: value}), port=port) as result:
                    results.append((name, result))
    expect_no_crash(results)


SMALL = dict(zip(SERVE_FLAGS[::2], SERVE_FLAGS[1::2], strict=True))


@pytest.fixture
def node_flags(box):
    found_cluster(box)
    data = box.root / "node"
    box.run("init", "node", "--genesis", box.root / "genesis", "--node", "1", "--data", data).expect(0)
    addresses = {"--listen": f"127.0.0.1:{box.port + 1}", "--http-listen": f"127.0.0.1:{box.port + 2}"}
    return SMALL | {"--data": data} | addresses


def test_extreme_flags_do_not_crash_serve(box, listed):
    sweep_server(box, listed, "serve", SMALL | {"--data": box.root / "small"}, box.port)


def test_extreme_flags_do_not_crash_a_node(box, listed, node_flags):
    sweep_server(box, listed, "node", node_flags, box.port + 2)


def test_extreme_flags_do_not_crash_a_gateway(box, listed, node_flags):
    with box.start(*words("node", [], node_flags), port=box.port + 2):
        sweep_server(box, listed, "gateway", {"--genesis": box.root / "genesis"}, box.port)


def test_extreme_variables_crash_nothing(box, serving):
    serving.close()
    names = ("COLUMNS", "LANG", "TZ", "TZDIR", "WATCHDOG_USEC", "XDG_CONFIG_HOME", "CREDENTIALS_DIRECTORY")
    results = []
    for value in ("", "-1", str(2**63 - 1), "\udcff"):
        variables = dict.fromkeys(names, value)
        with box.start("serve", "--data", box.root / "data", *SERVE_FLAGS, **variables) as server:
            for command in (
                ("segment", "list", "--data", box.root / "backup"),
                ("history", "run"),
                ("login",),
            ):
                results.append((ascii(value), box.run(*command, **variables)))
        results.append((ascii(value), server))
    expect_no_crash(results)
