"""Stored targets: they keep their newest URL through restarts, compactions and restores."""

from violations import expect, expect_status

NAMES = ("phone", "pager")


def store_target(world):
    """Creates a target, or gives it another URL."""
    name, path = world.random.choice(NAMES), f"/target-{world.next_number('target')}"
    body = {"secret": world.receiver.address(path)}
    if name in world.model.targets:
        expect_status(world.change("PUT", f"/v1/targets/{name}", body), 200)
    else:
        expect_status(world.change("POST", "/v1/targets", body | {"name": name, "kind": "json"}), 200)
    world.model.targets[name] = path
    world.sync()
    check_targets(world)


def delete_target(world):
    if not world.model.targets:
        store_target(world)
    name = world.random.choice(sorted(world.model.targets))
    expect_status(world.change("DELETE", f"/v1/targets/{name}"), 200)
    del world.model.targets[name]
    world.sync()
    check_targets(world)


def check_targets(world):
    rows = world.get("/v1/targets").json["details"]
    stored = [row["name"] for row in rows if row["source"] == "stored"]
    expect(stored, sorted(world.model.targets), "other targets are stored")
    for name, path in world.model.targets.items():
        count = len(world.receiver.deliveries(path))
        result = expect_status(world.change("POST", f"/v1/targets/{name}/test", {"kind": "json"}), 200).json
        has_arrived = len(world.receiver.deliveries(path)) > count
        expect((result["ok"], has_arrived), (True, True), "a test misses its target", "delivered")
        world.sync()
