"""The settings of the image, read from the last stage of the Dockerfile."""

import json
import shlex

from packages.failure import Failure
from packages.release import ROOT

DOCKERFILE = ROOT / "cluster" / "containers" / "Dockerfile"
# The instructions, and the fields of `umoci config` that they set.
FIELDS = {
    "CMD": "cmd",
    "ENTRYPOINT": "entrypoint",
    "ENV": "env",
    "EXPOSE": "exposedports",
    "LABEL": "label",
    "STOPSIGNAL": "stopsignal",
    "USER": "user",
    "VOLUME": "volume",
    "WORKDIR": "workingdir",
}


def settings() -> list[tuple[str, str]]:
    """Pairs of a field and one of its values."""
    lines = DOCKERFILE.read_text().rpartition("\nFROM ")[2].replace("\\\n", " ").splitlines()[1:]
    found: list[tuple[str, str]] = []
    for line in lines:
        instruction, _, rest = line.partition(" ")
        if instruction in FIELDS:
            values = json.loads(rest) if rest.startswith("[") else shlex.split(rest)
            found += [(FIELDS[instruction], value) for value in values]
        elif line and not line.startswith(("#", "COPY --from=build ")):
            raise Failure(f"{DOCKERFILE}: tools/package cannot give its image `{line}`")
    return found


def user() -> int:
    """The number of the image's user and group."""
    return int(dict(settings())["user"].partition(":")[0])
