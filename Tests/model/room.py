"""Operations and checks for nodes on small disks (`--disks`). Without those they do nothing."""

import erasure
import failures
import retention
import values
import writes
from disks import SEGMENT_BYTES, allocated_bytes
from violations import Violation, brief
from world import World

# Blocks of the file system's own, and files of `serve` beside the node's directory.
TOLERANCE = SEGMENT_BYTES


def post_bulky(world: World) -> bool:
    """Fills segments with notes that compress well, in portions that fit the room."""
    if not world.cluster.disks:
        return False
    for _ in range(world.random.randint(2, 6)):
        events = [writes.new_event(world, world.admin) for _ in range(20)]
        for event in events:
            noise = world.random.randbytes(1_500).hex()
            event["notes"] = [values.secret(event["unique_id"]), noise, "." * 15_000]
        writes.post_many(world, world.admin, events)
        keep_room(world)
    return True


def erase_everywhere(world: World) -> bool:
    """Erases events from all over the history, as a person's request does."""
    ids = [name for name in world.model.events if not world.model.is_held(name)][
        :: world.random.randint(2, 5)
    ]
    if not world.cluster.disks or not ids:
        return False
    erasure.erase_by_command(world, ids, *ids)
    return True


def fill_a_disk(world: World) -> bool:
    """Another program takes all of one disk for a while, and its node may be started on it."""
    cluster = world.cluster
    if not cluster.disks:
        return False
    world.start_processes()
    retention.await_erasures(world)
    retention.settle(world)
    check_posts_had_room(world)
    name = world.random.choice(cluster.nodes)
    world.note(f"the disk of {name} is full")
    cluster.disks[name].leave_free(0)
    cluster.full_disk = name

    def is_low() -> bool:
        node = world.get("/v1/cluster").json["nodes"][cluster.nodes.index(name)]
        return bool(node["reachable"] and node["disk_low"])

    def is_low_when_filled() -> bool:
        """The node gives up its column files, and a start its spare segment."""
        cluster.disks[name].leave_free(0)
        return is_low()

    world.wait(is_low_when_filled, Violation("truthful", "`status` does not say that a disk is full"))
    if len(cluster.nodes) > 1:
        post_bulky(world)
    if world.random.random() < 0.6:
        failures.stop(world, name)
        cluster.start()
        world.wait(is_low_when_filled, Violation("alive", "a node does not start on a full disk"))
    cluster.full_disk = None

    def has_caught_up() -> bool:
        is_done = not is_low() and is_level(world)
        keep_room(world)
        return is_done

    world.wait(has_caught_up, Violation("fits", "a node does not go on with room"))
    cluster.low_warnings = count_low_warnings(world)
    return True


def is_level(world: World) -> bool:
    nodes = world.status()["nodes"]
    return all(node["reachable"] and node["next_sequence"] >= world.model.end for node in nodes)


def keep_room(world: World) -> None:
    for name, disk in world.cluster.disks.items():
        if name != world.cluster.full_disk:
            disk.adjust()


def count_low_warnings(world: World) -> dict[str, int]:
    logs = {name: world.cluster.directory / f"{name}.log" for name in world.cluster.disks}
    return {name: log.read_bytes().count(b"short of disk") for name, log in logs.items()}


def check_posts_had_room(world: World) -> None:
    """A node that was away may run low while it catches up. The others refuse no events."""
    cluster = world.cluster
    for name, count in count_low_warnings(world).items():
        if count > cluster.low_warnings.get(name, 0) and name not in cluster.were_away:
            cluster.low_warnings[name] = count
            problem = "events are refused although the documented room was free"
            world.report(Violation("fits", problem, f"{name}:\n{cluster.log_tail(name)}"))


def check_room(world: World) -> None:
    if not world.cluster.disks:
        return
    world.record.checked.add("fits")
    check_posts_had_room(world)
    violation = Violation("fits", "room is used by no file")

    def is_in_files() -> bool:
        hidden = {name: disk.hidden_bytes() for name, disk in world.cluster.disks.items()}
        violation.detail = str(hidden)
        return max(hidden.values()) <= TOLERANCE

    world.wait(is_in_files, violation)
    keep_room(world)


def check_used_space(world: World) -> bool:
    """`status` says what the files take, and that no work waits for room."""
    cluster = world.cluster
    if not cluster.disks:
        return False
    retention.await_erasures(world)
    violation = Violation("fits", "`status` is wrong about the used space, or work waits")

    def agrees() -> bool:
        for name, node in zip(cluster.nodes, world.status()["nodes"]):
            used = allocated_bytes(cluster.node_directory(name))
            violation.detail = f"{name} uses {used}: {brief(node, 2000)}"
            if name in cluster.running and (
                abs(node.get("space", {}).get("total_bytes", 0) - used) > TOLERANCE
                or not node["compaction"]["settled"]
                or "needs_room" in node
            ):
                return False
        return True

    world.wait(agrees, violation)
    return True
