"""`daybook monitor due` against PyPI's cronsim, on seeded random expressions, zones and moments.

Next to a clock change cronsim sometimes contradicts its own rules: it steps over half an hour on Lord Howe
Island, takes a skipped midnight for a time that clocks show, or never returns. A difference passes only
there, and only if Daybook agrees with a walk through every minute. Those cases are counted.
"""

import itertools
import signal
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from cronsim import CronSim, CronSimError
from support.program import daybook

ZONES = [
    "UTC", "Europe/Vienna", "Europe/Dublin", "America/New_York", "America/St_Johns", "Asia/Kathmandu",
    "Australia/Lord_Howe", "Pacific/Chatham", "America/Santiago", "America/Havana", "Asia/Beirut",
    "Africa/Cairo", "Africa/Casablanca", "America/Nuuk", "Antarctica/Troll",
]  # fmt: skip
MONTHS = ["jan", "Feb", "MAR", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"]
WEEKDAYS = ["sun", "Mon", "TUE", "wed", "thu", "fri", "sat"]
COUNT = 12
MINUTE = timedelta(minutes=1)
DAY = timedelta(days=1)


def field(dice, low, high, names, special):
    def value(number):
        return names[number - low] if number - low < len(names) and dice.random() < 0.3 else str(number)

    def term():
        first, last = sorted((dice.randint(low, high), dice.randint(low, high)))
        single, span, step = value(first), f"{value(first)}-{value(last)}", dice.randint(1, high)
        return dice.choice(
            [single, single, span, f"{span}/{step}", f"{single}/{step}", f"*/{step}", *special]
        )

    return ",".join(term() for _ in range(dice.choice([1, 1, 2, 3])))


def expression(dice, at_night):
    weekday = dice.randint(0, 7)
    fields = [
        field(dice, 0, 59, [], ["*", "*/15"]),
        field(dice, 0, 3 if at_night else 23, [], ["*", "23"]),
        field(dice, 1, 31, [], ["L", "LW"]),
        field(dice, 1, 12, MONTHS, []),
        field(dice, 0, 7, WEEKDAYS, [f"{weekday}L", f"{weekday}#{dice.randint(1, 5)}"]),
    ]
    return " ".join(
        fields[:2] + ["*" if dice.random() < (0.9 if at_night else 0.4) else f for f in fields[2:]]
    )


def next_change(zone, moment):
    """Within half an hour of the next clock change; a year later if there is none."""
    offset = moment.astimezone(zone).utcoffset()
    end = moment + 366 * DAY
    for step in (DAY, 30 * MINUTE):
        while moment < end and (moment + step).astimezone(zone).utcoffset() == offset:
            moment += step
    return moment


def give_up(*_):
    raise TimeoutError


def simulated(cron, zone, after):
    """cronsim's times in UTC, without those that it repeats from the first of two equal hours; None if it hangs."""
    handler = signal.signal(signal.SIGVTALRM, give_up)
    signal.setitimer(signal.ITIMER_VIRTUAL, 2)
    try:
        times = (due.astimezone(UTC) for due in CronSim(cron, after.astimezone(zone)))
        found = list(itertools.islice((due for due in times if due > after), COUNT))
        # On the Chatham Islands it can circle forever through the first of two equal hours.
        return found if len(set(found)) == len(found) else None
    except CronSimError:
        return []
    except TimeoutError:
        return None
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        signal.signal(signal.SIGVTALRM, handler)


def shown_between(cron, zone, start, end):
    """The minutes at which clocks show a matching time. cronsim only says which times match."""
    first, last = (moment.astimezone(zone).replace(tzinfo=None) for moment in (start - DAY, end + DAY))
    matching = set(itertools.takewhile(lambda time: time <= last, CronSim(cron, first)))
    start = start.replace(second=0)
    minutes = (start + n * MINUTE for n in range(1, (end - start) // MINUTE + 1))
    return [minute for minute in minutes if minute.astimezone(zone).replace(tzinfo=None) in matching]


def agrees(cron, name, after):
    """False for a difference that is cronsim's mistake. Raises for any other."""
    zone, case = ZoneInfo(name), f"{cron!r} in {name} after {after.isoformat()}"
    flags = ("--time-zone", name, "--after", after.isoformat(), "--count", str(COUNT))
    done = daybook("monitor", "due", cron, *flags, code=None)
    found = [datetime.fromisoformat(line) for line in done.stdout.splitlines()]
    expected = simulated(cron, zone, after)
    assert (done.returncode == 0) == (len(found) == COUNT), f"{case}: success ({done.stderr})"
    assert [due.utcoffset() for due in found] == [due.astimezone(zone).utcoffset() for due in found], case
    if found == expected:
        return True
    if expected is None:
        end = min(found[-1], after + 3 * DAY)
        assert [due for due in found if due <= end] == shown_between(cron, zone, after, end), (
            f"{case}: cronsim hangs"
        )
        return False
    horizon = min(found[-1:] + expected[-1:])
    differences = sorted(due for due in set(found) ^ set(expected) if due <= horizon)
    is_wildcard = any(part.startswith("*") for part in cron.split()[:2])
    assert is_wildcard and differences, f"{case}: {found}, and cronsim has {expected}"
    for due in differences:
        start, end = max(due - DAY, after), min(due + DAY, horizon)
        offsets = {moment.astimezone(zone).utcoffset() for moment in (due - DAY, due + DAY)}
        assert len(offsets) == 2, f"{case}: the offsets around {due}, where cronsim differs"
        assert [each for each in found if start < each <= end] == shown_between(cron, zone, start, end), case
    return False


def compare(dice, cases, near_changes):
    agreeing = 0
    for _ in range(cases):
        name = dice.choice(ZONES)
        after = datetime(2010, 1, 1, tzinfo=UTC) + timedelta(seconds=dice.randrange(35 * 365 * 86_400))
        if near_changes:
            after = next_change(ZoneInfo(name), after) + dice.randint(-dice.choice([90, 1_500]), 90) * MINUTE
        agreeing += agrees(expression(dice, near_changes), name, after)
    print(f"{agreeing} of {cases} are equal; in the others cronsim hangs or differs from the clocks")
    assert agreeing >= 0.97 * cases


def test_random_expressions_are_due_when_cronsim_says(rng):
    compare(rng, 300, near_changes=False)


def test_so_they_are_around_clock_changes(rng):
    compare(rng, 500, near_changes=True)


def test_a_damaged_expression_is_refused_exactly_if_cronsim_has_no_due_time(rng):
    for _ in range(200):
        cron = expression(rng, at_night=False)
        at = rng.randrange(1, len(cron))
        cron = cron[:at] + rng.choice("*,-/#LW09?") + cron[at + rng.randint(0, 1) :]
        if len(cron.split()) <= 5:
            assert agrees(cron, "UTC", datetime(2027, 1, 1, tzinfo=UTC)), cron


def test_a_refusal_names_its_cause():
    for arguments, code, cause in [
        (["0 24 * * *"], 2, 'hour: "24" is not a number from 0 to 23'),
        (["0 0 31 4 *"], 2, "never due"),
        (["0 0 0 * * *"], 2, "seconds"),
        (["@daily", "--time-zone", "vienna"], 2, "Europe/Vienna"),
        (["@daily", "--after", "soon"], 2, "--after needs a time"),
        (["@daily", "--count", "0"], 2, "--count"),
        (["* 2 * 3 0L", "--time-zone", "Europe/Vienna"], 1, "no due time"),
        (["@yearly", "--after", "9999-06-01T00:00:00Z"], 1, "no due time"),
    ]:
        done = daybook("monitor", "due", *arguments, code=code)
        assert done.stdout == ""
        assert cause in done.stderr
