"""Processes that die and come back, and a clock that is wrong for a moment."""

import signal
import threading

import times
import writes
from support.cluster import CLOCK_REPORTS_MS
from violations import Violation


def leader(world):
    return "serve" if world.cluster.gateway == "serve" else f"node-{world.status()['leader']}"


def stop(world, name, number=signal.SIGKILL):
    world.note(f"{number.name} to {name}")
    world.cluster.stop(name, number)


def restart(world):
    """Restarts one process or all; a node that was down comes back too."""
    running = list(world.cluster.running)
    names = world.random.choice(([leader(world)], [world.random.choice(running)], running))
    number = world.random.choice((signal.SIGKILL, signal.SIGTERM))
    for name in names:
        if name in world.cluster.running:
            stop(world, name, number)
    world.start_processes()


def replace_leader(world):
    """Kills the leader and starts it again. A node that was down comes back too."""
    stop(world, leader(world))
    world.start_processes()


def lose_node(world):
    """Leaves one of three nodes down for the next steps, or brings it back."""
    cluster = world.cluster
    if len(cluster.nodes) == 1:
        return False
    if cluster.stopped():
        world.note(f"start {cluster.stopped()[0]}")
        world.start_processes()
    else:
        name = world.random.choice((leader(world), *cluster.nodes))
        stop(world, name)
        cluster.were_away.add(name)
    return True


def kill_during_post(world):
    """The leader dies while a bulk post is under way, and the client sends it again."""
    cluster = world.cluster
    world.start_processes()
    name = leader(world)
    world.note(f"SIGKILL to {name} during the next post")

    def kill_and_start():
        with cluster.lock:
            cluster.stop(name)
            cluster.start()

    killer = threading.Timer(world.random.choice((0, 0.001, 0.002, 0.005)), kill_and_start)
    try:
        writes.bulk_post(world, meanwhile=killer)
    finally:
        if killer.ident:
            killer.join()
    world.start_processes()


def clock_error(world):
    """The leader's clock is an hour ahead for a few posts. The other nodes outvote it, so none is misdated."""
    if sum(name.startswith("node-") for name in world.cluster.running) < 3:
        return
    since = {}

    def have_compared():
        rows = world.status()["nodes"]
        if any("uptime_ms" not in row or abs(row.get("clock_ahead_ms", 0)) > 60_000 for row in rows):
            since.clear()
            return False
        elapsed = [row["uptime_ms"] - since.setdefault(row["id"], row["uptime_ms"]) for row in rows]
        return min(elapsed) >= CLOCK_REPORTS_MS

    world.wait(have_compared, Violation("alive", "the nodes do not compare their clocks"))
    name = leader(world)
    world.note(f"the clock of {name} is an hour ahead for the next posts")
    world.clock.set_error(name, times.HOUR)
    writes.post(world)
    world.clock.set_error(name, 0)
