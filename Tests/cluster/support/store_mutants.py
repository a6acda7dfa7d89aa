"""Ways to forge a store. Each returns what it did, so that a test can judge the verdict."""

from __future__ import annotations

import json
import random
import struct
from collections.abc import Callable
from dataclasses import dataclass

from support import mutations
from support.forged_store import (
    ADMINISTRATION,
    AUDIT,
    CANONICAL,
    COMPACTED,
    ERASED,
    SALT,
    START_TIME,
    Event,
    ForgedStore,
    sha256,
)
from support.mutations import DESCRIPTOR, DESCRIPTORS, STATE_DIGEST

# The offset of the unique_id in a short stub.
SHORT_STUB_ID = 95
HOUR = 3_600_000_000
ZONED, UNZONED = b"2026-11-24T03:11:25", b"11/24/2026 03:11:25 PM"


@dataclass(frozen=True)
class Change:
    # What a verdict that does not fail must list as not proven; empty if nothing readable changed.
    listed: str = ""
    # Whether an event is hidden or changed, so that --strict must fail.
    touches_events: bool = False
    # Whether it is known to be false, so that the verdict must fail anyway.
    is_false: bool = False


FALSE = Change(touches_events=True, is_false=True)
UNPROVEN_REMOVAL = Change("the removal of", touches_events=True)


def with_text(store: ForgedStore, text: bytes) -> list[Event]:
    return [event for event in store.events(AUDIT) if text in event.stored]


def change_content(store: ForgedStore, source: random.Random) -> Change:
    event = source.choice(store.events(AUDIT, ADMINISTRATION))
    offset = source.choice((SALT, len(event.stored) - 2, source.randrange(CANONICAL, len(event.stored))))
    event.overwrite(offset, bytes([event.stored[offset] ^ 1]))
    return FALSE


def drop(store: ForgedStore, source: random.Random) -> Change:
    event = source.choice(store.events())
    del event.entry.records[event.index]
    return FALSE


def exchange(store: ForgedStore, source: random.Random) -> Change:
    one, other = source.sample(store.events(), 2)
    first, second = one.stored, other.stored
    one.replace(second)
    other.replace(first)
    return FALSE


def move_recording(store: ForgedStore, source: random.Random) -> Change:
    header = source.choice(store.events(source.choice((AUDIT, COMPACTED)))).entry.header
    struct.pack_into("<q", header, 40, struct.unpack_from("<q", header, 40)[0] + source.choice((-1, 1)))
    return FALSE


def stub_out(store: ForgedStore, source: random.Random) -> Change:
    events = store.events(source.choice((AUDIT, AUDIT, ADMINISTRATION)))
    source.choice(events).stub(source.choice((COMPACTED, ERASED)))
    return FALSE


def relabel(store: ForgedStore, source: random.Random) -> Change:
    old, new = source.sample((COMPACTED, ERASED), 2)
    source.choice(store.events(old)).stub(new)
    return FALSE


def call_administrative(store: ForgedStore, source: random.Random) -> Change:
    source.choice(store.events(AUDIT)).overwrite(4, bytes([ADMINISTRATION]))
    return FALSE


def stub_compacted_segment(store: ForgedStore, source: random.Random) -> Event:
    event = source.choice([event for event in store.events(AUDIT) if event.segment.is_compacted])
    event.stub(source.choice((COMPACTED, ERASED)))
    return event


def stub_in_later_compaction(store: ForgedStore, source: random.Random) -> Change:
    struct.pack_into("<Q", stub_compacted_segment(store, source).segment.header, 72, 2**40)
    return UNPROVEN_REMOVAL


def stub_without_baseline(store: ForgedStore, source: random.Random) -> Change:
    stub_compacted_segment(store, source)
    state = max(store.directory.glob("*.state"))
    state.write_bytes(state.read_bytes()[:100])
    start = DESCRIPTORS + (store.archived - 1) * DESCRIPTOR + STATE_DIGEST
    store.manifest[start : start + 32] = sha256(state.read_bytes())
    return UNPROVEN_REMOVAL


def stub_with_unsigned_erasure(store: ForgedStore, source: random.Random) -> Change:
    event = source.choice(store.events(AUDIT)[:-1])
    event.stub(ERASED)
    details = json.dumps({"reason": "forged", "sequences": [event.sequence]}).encode()
    fields = b"".join(
        struct.pack("<H", len(text)) + text for text in (b"", b"", b"audit_events_fmp/erase", b"")
    )
    record = struct.pack("<Iqq48xBBxxI", ADMINISTRATION, -(2**63), -(2**63), 1, ADMINISTRATION, 1)
    record += fields + struct.pack("<I", len(details)) + details
    store.events()[-1].entry.records.append(struct.pack("<I", len(record) + 4) + record)
    return UNPROVEN_REMOVAL


def shift_start(event: Event, microseconds: int) -> None:
    (time,) = struct.unpack_from("<q", event.stored, START_TIME)
    event.overwrite(START_TIME, struct.pack("<q", time + microseconds))


def move_exact_time(store: ForgedStore, source: random.Random) -> Change:
    event = source.choice(with_text(store, ZONED))
    if source.random() < 0.3:
        event.overwrite(START_TIME + 8, event.stored[START_TIME : START_TIME + 8])
    else:
        shift_start(event, source.choice((1, -HOUR, 400 * 24 * HOUR)))
    return FALSE


def move_unzoned_time(store: ForgedStore, source: random.Random) -> Change:
    hours = source.choice((1, -8, 17, 400 * 24))
    shift_start(source.choice(with_text(store, UNZONED)), hours * HOUR)
    return Change("UTC times", touches_events=abs(hours) > 16)


def change_digest(store: ForgedStore, source: random.Random) -> Change:
    source.choice(store.events(AUDIT)).overwrite(SALT - 32, source.randbytes(32))
    return FALSE


def rename_stub(store: ForgedStore, source: random.Random) -> Change:
    source.choice(store.events(COMPACTED)).overwrite(SHORT_STUB_ID, b"Z")
    return Change("ids, revisions and writers")


def change_owner(store: ForgedStore, source: random.Random) -> Change:
    source.choice(store.events(AUDIT)).overwrite(5, b"\1\2\0")
    return Change("owners")


def change_directory(store: ForgedStore, source: random.Random) -> Change:
    entry = source.choice(
        [event.entry for event in store.events(ADMINISTRATION) if event.entry.header[1] == 6]
    )
    entry.payload = source.randbytes(16) + entry.payload[16:]
    return Change("users, tokens")


def damage_file(store: ForgedStore, source: random.Random) -> Change:
    """Removes or damages a file beside the segments."""
    names = ("tree", "tree.0", "tree.1", "checkpoint", "log.vkey", "backup", "manifest.0", "manifest.1")
    path = source.choice([store.directory / name for name in names if (store.directory / name).exists()])
    if source.random() < 0.3:
        path.unlink()
    else:
        path.write_bytes(mutations.mutate(path.read_bytes(), source))
    return Change("when this copy was made")


def set_manifest_field(store: ForgedStore, source: random.Random) -> Change:
    offset = 4 * source.randrange((len(store.manifest) - 40) // 4)
    value = mutations.edge_value(bytes(store.manifest[offset : offset + 8]), source)
    store.manifest[offset : offset + len(value)] = value
    store.write_manifest()
    return Change()


def cut_end(store: ForgedStore, source: random.Random) -> Change:
    """Drops the last events, and has the marker agree."""
    for event in reversed(store.events()[-source.randint(1, 3) :]):
        del event.entry.records[event.index]
    marker = store.directory / "backup"
    if marker.exists():
        marker.write_text(
            json.dumps({**json.loads(marker.read_text()), "next_sequence": len(store.events())})
        )
    return FALSE


Mutation = Callable[[ForgedStore, random.Random], Change]
# These need `ForgedStore.write` afterwards.
OF_EVENTS: tuple[Mutation, ...] = (
    change_content,
    drop,
    exchange,
    move_recording,
    stub_out,
    relabel,
    call_administrative,
    stub_in_later_compaction,
    stub_without_baseline,
    stub_with_unsigned_erasure,
    move_exact_time,
    move_unzoned_time,
    change_digest,
    rename_stub,
    change_owner,
    change_directory,
    cut_end,
)
OF_FILES: tuple[Mutation, ...] = (damage_file, set_manifest_field)
