"""Times as microseconds since 1970 in UTC."""

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

SECOND = 1_000_000
MINUTE = 60 * SECOND
HOUR = 60 * MINUTE
DAY = 24 * HOUR
EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


def parse(text):
    moment = datetime.fromisoformat(text)
    return (moment.replace(tzinfo=moment.tzinfo or UTC) - EPOCH) // timedelta(microseconds=1)


def to_datetime(moment):
    return EPOCH + timedelta(microseconds=moment)


def to_text(moment):
    return to_datetime(moment).isoformat(timespec="microseconds").replace("+00:00", "Z")


def from_local(shown: int, zone: str) -> int:
    """When the zone's clocks first show this time, or the end of the gap if they skip it."""
    local: datetime = to_datetime(shown).replace(tzinfo=ZoneInfo(zone))
    moment: int = (local - EPOCH) // timedelta(microseconds=1)
    if to_datetime(moment).astimezone(local.tzinfo).utcoffset() == local.utcoffset():
        return moment
    return from_local(shown - shown % MINUTE + MINUTE, zone)


FIRST = parse("0001-01-01T00:00:00Z")
LAST = parse("9999-12-31T23:59:59.999999Z")
# Outside of these years, zones have offsets with seconds, and Python's dates overflow.
ORDINARY: range = range(parse("2000-02-01"), parse("2099-12-01"))
