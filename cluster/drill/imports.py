"""An import by `daybook append`, as a drill or a benchmark runs it."""

import base64
import json
import random
import subprocess
from pathlib import Path

from members import Members
from network import Host
from support.wire import event

NOTE_BYTES = 2000


class Import:
    """Writes a file of events whose notes do not compress, and starts to post it at a gateway's host."""

    def __init__(self, members: Members, host: Host, name: str, count: int) -> None:
        chance = random.Random(name)
        notes = (base64.b64encode(chance.randbytes(NOTE_BYTES * 3 // 4)).decode() for _ in range(count))
        self.events = [event(f"{name}-{number}", notes=[note]) for number, note in enumerate(notes)]
        path = Path(members.path(f"{name}.ndjson"))
        path.write_text("".join(json.dumps(one) + "\n" for one in self.events), encoding="ascii")
        self.output = path.with_suffix(".log")
        with self.output.open("wb") as output:
            self.process = subprocess.Popen(
                members.client(host, "append", str(path), "--wait", "120", token="token"),
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
            )

    def is_done(self) -> bool:
        """Raises if the command has failed."""
        if code := self.process.poll():
            raise AssertionError(f"the import ended with {code}: {self.output.read_text()[-500:]}")
        return code is not None

    def end(self) -> None:
        self.process.kill()
        self.process.wait()
