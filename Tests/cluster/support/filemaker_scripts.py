"""FileMaker scripts, carried out as a file of some region would.

Steps do what Claris' documentation says of them, and only those of docs/guides/filemaker.md are here;
filemaker_calculations.py has the functions. Errors that FileMaker would show to nobody stop the check.
"""

import json
import re
import shlex
import uuid
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, cast
from urllib.parse import urlsplit

from support import harness
from support.filemaker_calculations import Region, Scope, Value, evaluate
from support.wire import ask, equal, holds

GUIDE = Path(harness.ROOT) / "docs" / "guides" / "filemaker.md"
# Of the documented options those that the guide uses.
CURL = {"--max-time", "--header", "--FM-text-encoding", "--data-binary"}

Step = tuple[str, list[str]]


def parts(text: str) -> Iterator[str]:
    """What stands between the semicolons of a step's brackets."""
    depth, start = 0, 0
    for found in re.finditer(r'"(?:\\.|[^"\\])*"|[()\[\];]', text, re.DOTALL):
        depth += {"(": 1, "[": 1, ")": -1, "]": -1}.get(found[0], 0)
        if found[0] == ";" and not depth:
            yield text[start : found.start()].strip()
            start = found.end()
    yield text[start:].strip()


def steps(text: str) -> Iterator[Step]:
    lines = ""
    for line in text.splitlines():
        lines += line + "\n"
        bare = re.sub(r'"(?:\\.|[^"\\])*"', "", lines)
        if line.strip().startswith("#"):
            lines = ""
        elif lines.strip() and bare.count("[") == bare.count("]"):
            name, bracket, rest = lines.strip().partition(" [")
            yield name, list(parts(rest.rstrip()[:-1])) if bracket else []
            lines = ""
    equal(lines.strip(), "", "an unfinished step")


def scripts() -> dict[str, list[Step]]:
    found = re.findall(r"\*\*Script `([^`]+)`\*\*.*?```\n(.*?)```", GUIDE.read_text("utf-8"), re.DOTALL)
    return {name: list(steps(text)) for name, text in found}


class Run(Scope):
    """One script on its way."""

    def __init__(self, file: "File", name: str, parameter: Value, variables: dict[str, Value]) -> None:
        super().__init__(file.region)
        self.file = file
        self.variables = dict(variables)
        self.told: dict[str, Value] = {"ScriptName": name, "ScriptParameter": parameter, "ScriptResult": ""}
        self.captures_errors = False

    def get(self, name: str) -> Value:
        if name in self.told:
            return self.told[name]
        return self.file.get(name)

    def field(self, name: str) -> Value:
        return self.file.waiting[self.file.place][name.split("::")[1]]

    def value(self, name: str) -> Value:
        return self.file.globals.get(name, "") if name.startswith("$$") else super().value(name)

    def assign(self, name: str, value: Value) -> None:
        (self.file.globals if name.startswith("$$") else self.variables)[name] = value

    def carry_out(self, script: list[Step]) -> Value:
        place = 0
        while place < len(script):
            name, options = script[place]
            place += 1
            if name == "Exit Script":
                return self.option(options, "Text Result")
            if name == "If" and not self.region.number(evaluate(options[0], self)):
                place = behind(script, place, {"Else", "End If"})
            elif name == "Else":
                place = behind(script, place, {"End If"})
            elif name == "Exit Loop If" and self.region.number(evaluate(options[0], self)):
                place = behind(script, place, {"End Loop"})
            elif name == "End Loop":
                place = max(at for at in range(place) if script[at][0] == "Loop") + 1
            elif name not in ("If", "End If", "Loop", "Exit Loop If"):
                STEPS[name](self, options)
        return ""

    def option(self, options: list[str], name: str) -> Value:
        text = next(option for option in options if option.startswith(name + ":"))
        return evaluate(text.removeprefix(name + ":"), self)

    # Steps

    def capture_errors(self, options: list[str]) -> None:
        self.captures_errors = options == ["On"]

    def set_variable(self, options: list[str]) -> None:
        self.assign(options[0], self.option(options, "Value"))

    def perform(self, options: list[str]) -> None:
        name = cast(str, evaluate(options[0], self))
        self.told["ScriptResult"] = self.file.run(name, self.option(options, "Parameter"))

    def insert_from_url(self, options: list[str]) -> None:
        holds("Verify SSL Certificates" in options, "the certificate is verified")
        holds(self.captures_errors, "nobody is asked whether to connect anyway")
        holds({"Select", "With dialog: Off"} <= set(options), "the variable is replaced, without a dialog")
        target = next(option for option in options if option.startswith("Target:")).split()[1]
        words = shlex.split(str(self.option(options, "cURL options")))
        given = list(zip(words[::2], words[1::2], strict=True))
        equal({name for name, _ in given} - CURL, set(), "options that FileMaker does not know")
        body = str(self.value(dict(given)["--data-binary"].removeprefix("@")))
        headers = [tuple(value.split(": ", 1)) for name, value in given if name == "--header"]
        url = urlsplit(str(evaluate(options[4], self)))
        encoding = dict(given).get("--FM-text-encoding", "ascii")
        try:
            answer = ask(url.port, "POST", url.path, body.encode(encoding), headers)
        except OSError:
            return
        self.assign(target, answer.body.decode())


def behind(script: list[Step], place: int, ends: set[str]) -> int:
    """Behind the next of these steps that belongs to the block at `place`."""
    depth = 0
    while depth or script[place][0] not in ends:
        name = script[place][0]
        is_same_block = "End Loop" in ends and name == "Loop" or "End If" in ends and name == "If"
        is_end = "End Loop" in ends and name == "End Loop" or "End If" in ends and name == "End If"
        depth += is_same_block - is_end
        place += 1
    return place + 1


def milliseconds(moment: datetime) -> int:
    """Since the year 1, as FileMaker counts."""
    return (moment - datetime(1, 1, 1)) // timedelta(milliseconds=1)


class File:
    """A FileMaker file with the guide's scripts and its table of events that wait."""

    def __init__(self, region: Region, url: str, token: str) -> None:
        self.region = region
        self.scripts = scripts()
        self.globals: dict[str, Value] = {"$$DaybookURL": url, "$$DaybookToken": token}
        self.waiting: list[dict[str, Value]] = []
        self.place = 0
        self.windows = 0
        self.clock: Callable[[], int] = lambda: milliseconds(datetime.now(UTC).replace(tzinfo=None))

    def run(self, name: str, parameter: Value = "", **variables: Value) -> Value:
        given = {"$" + name: value for name, value in variables.items()}
        return Run(self, name, parameter, given).carry_out(self.scripts[name])

    def get(self, name: str) -> Value:
        return {
            "CurrentTimeUTCMilliseconds": self.clock,
            "UUID": lambda: str(uuid.uuid4()).upper(),
            "HostName": lambda: "fms-01",
            "FileName": lambda: self.region.name + " Orders",
            "FoundCount": lambda: len(self.waiting),
            "LastError": lambda: 0,
        }[name]()

    def history(self, unique_id: str) -> list[dict[str, Any]]:
        answer = json.loads(str(self.run("Daybook History", unique_id)))
        equal(answer["status"], "action-successful", f"{answer}")
        return cast(list[dict[str, Any]], answer["data"]["results"])

    # Steps

    def open(self) -> None:
        self.windows += 1

    def close(self) -> None:
        self.windows -= 1

    def add(self) -> None:
        self.waiting.append({})
        self.place = len(self.waiting) - 1


def set_field(run: Run, options: list[str]) -> None:
    run.file.waiting[run.file.place][options[0].split("::")[1]] = evaluate(options[1], run)


def go_to(run: Run, options: list[str]) -> None:
    run.file.place = int(run.region.number(evaluate(options[1], run))) - 1


STEPS: dict[str, Callable[[Run, list[str]], object]] = {
    "Set Error Capture": Run.capture_errors,
    "Set Variable": Run.set_variable,
    "Perform Script": Run.perform,
    "Insert from URL": Run.insert_from_url,
    "Pause/Resume Script": lambda run, options: run.option(options, "Duration (seconds)"),
    "New Window": lambda run, _: run.file.open(),
    "Close Window": lambda run, _: run.file.close(),
    "Show All Records": lambda *_: None,
    "New Record/Request": lambda run, _: run.file.add(),
    "Set Field": set_field,
    "Commit Records/Requests": lambda *_: None,
    "Go to Record/Request/Page": go_to,
    "Delete Record/Request": lambda run, _: run.file.waiting.pop(run.file.place),
}
