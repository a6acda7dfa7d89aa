"""The state machine: Hypothesis chooses the operations, and the invariants follow each of them.

Each step gets a seed, from which it draws its values. Strategies cannot draw them: they come from the
model, which follows real processes, and Hypothesis demands that a replay offers the same choices.
"""

import random
import sys
import traceback

import backups
import cases
import deliveries
import disks
import erasure
import expiry
import exports
import failures
import followers
import incidents
import monitors
import parameters
import proofs
import reads
import removals
import replays
import resets
import retention
import room
import saved_answers
import searches
import sign_in
import sinks
import sources
import status
import stops
import subscriptions
import tables
import targets
import tour
import waiting
import writes
from hypothesis import assume
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, rule
from processes import Settings
from violations import Violation
from world import World

# Each operation with its weight. One that returns False found nothing to work on.
OPERATIONS = {
    writes.post: 6,
    writes.revise: 6,
    writes.repeat: 3,
    writes.bulk_post: 6,
    writes.preview_post: 2,
    sources.import_table: 1,
    sources.collect_logs: 1,
    sources.import_again: 3,
    sources.run_job: 1,
    sources.ping_job: 1,
    followers.follow_together: 2,
    replays.follow: 2,
    searches.continue_search: 2,
    reads.abandon_reads: 1,
    retention.seal: 4,
    retention.compact: 4,
    waiting.compact_after_reading: 2,
    waiting.move_reader_during_run: 2,
    stops.stop_compaction: 2,
    stops.check_past_runs: 2,
    retention.change_setting: 2,
    retention.hold: 3,
    retention.release_hold: 2,
    cases.hold_case: 2,
    cases.release_case: 1,
    retention.pass_days: 3,
    expiry.expire: 1,
    expiry.expire_application: 1,
    expiry.kill_during_expiry: 1,
    erasure.erase: 1,
    erasure.erase_batch: 1,
    erasure.erase_and_wait: 2,
    erasure.erase_by_search: 1,
    erasure.erase_by_query: 2,
    erasure.create_user: 1,
    erasure.delete_user: 1,
    backups.back_up: 2,
    backups.restore_backup: 1,
    backups.restore_until: 2,
    backups.restore_last_node: 2,
    backups.restore_dated: 1,
    backups.restore_tar: 1,
    backups.restore_by_setup: 1,
    failures.restart: 2,
    failures.lose_node: 2,
    failures.kill_during_post: 2,
    failures.clock_error: 1,
    sinks.create_sink: 3,
    sinks.deliver_by_query: 1,
    sinks.delete_sink: 1,
    sinks.pause_or_resume_sink: 2,
    sinks.update_sink: 2,
    sinks.resume_sink_from: 2,
    sinks.resend_skipped: 2,
    sinks.dismiss_skipped: 1,
    sinks.fail_receiver: 2,
    sinks.drain_sinks: 3,
    subscriptions.create_subscription: 2,
    subscriptions.subscribe_by_query: 1,
    subscriptions.delete_subscription: 1,
    subscriptions.consume: 4,
    resets.reset_subscription: 3,
    resets.preview_reset: 1,
    resets.reset_table: 2,
    resets.replay_from_time: 1,
    targets.store_target: 1,
    targets.delete_target: 1,
    sign_in.set_provider: 1,
    exports.export_period: 1,
    removals.export_complete: 2,
    proofs.prove_event: 1,
    proofs.prove_consistency: 1,
    status.check_reports: 2,
    monitors.create_monitor: 1,
    monitors.update_monitor: 2,
    monitors.mute_or_unmute_monitor: 1,
    monitors.add_or_remove_quiet_time: 1,
    monitors.fail_in_quiet_time: 1,
    monitors.delete_monitor: 1,
    monitors.post_watched_runs: 3,
    monitors.await_incidents: 1,
    monitors.erase_failed_run: 1,
    monitors.miss_and_hang: 1,
    monitors.dismiss_or_undismiss: 2,
    writes.post_late_starts: 4,
    tables.compare_tables: 5,
    saved_answers.save_answers: 4,
    saved_answers.ask_again: 3,
    saved_answers.ask_by_columns_and_scan: 1,
}
# With `--disks`, one of these follows a step now and then. Other runs draw the same steps as without them.
ON_SMALL_DISKS = (
    room.post_bulky,
    room.post_bulky,
    room.erase_everywhere,
    room.fill_a_disk,
    room.check_used_space,
)
AFTER_EACH_STEP = (
    room.check_room,
    retention.compare_log,
    expiry.await_files,
    proofs.check_checkpoint,
    deliveries.check_received,
    incidents.check_monitors,
    reads.check_drawn_reads,
)
# The last post shows whether readers still get new events.
AT_THE_END = (
    writes.bulk_post,
    monitors.post_last_runs,
    sinks.drain_all_sinks,
    subscriptions.check_subscriptions,
    tables.compare_all_tables,
    saved_answers.ask_again,
    stops.check_past_runs,
    targets.check_targets,
    sign_in.check_provider,
    status.check_reports,
    cases.check_cases,
    erasure.check_nodes,
    removals.check_whole_log,
    incidents.await_last_evaluation,
    incidents.check_reach,
    room.check_used_space,
)
SEEDS_FOR_ALL = 8
SEEDS = st.binary(min_size=8, max_size=8)


def set_up(world, topology):
    draw = world.random.choice
    is_tour = world.record.options.tour
    schedule = None if is_tour else draw((None, None, None, *retention.POLICIES))
    settings = Settings(topology, draw((None, 65_536, 65_536, 262_144)), schedule)
    if world.record.options.disks:
        fullness = draw((world.random.uniform(0.3, 0.95), 0.95))
        settings = settings._replace(segment_bytes=disks.SEGMENT_BYTES, fullness=fullness)
    world.launch(settings)
    world.routes = parameters.read_routes(world.request(None, "GET", "/openapi.json").json)
    world.create_credentials()
    tables.create_tables(world)
    writes.post(world)
    writes.bulk_post(world)
    room.post_bulky(world)
    monitors.create_monitor(world)
    tables.compare_tables(world)
    saved_answers.save_answers(world)
    if world.record.seed % 4 >= 2 and not is_tour:
        # Every later operation meets expired events, in both topologies.
        expiry.expire(world)


class Machine(RuleBasedStateMachine):
    def __init__(self, record, port, options):
        super().__init__()
        self.record, self.port, self.options = record, port, options
        self.world = None

    def attempt(self, function, *arguments):
        """Runs a part of a step, unless the run is over. Hypothesis sees a failure only to shrink it."""
        if self.record.is_over:
            return False
        try:
            result = function(self.world, *arguments)
            self.world.cluster.check_alive()
        except Exception as error:  # noqa: BLE001 - reported with its steps
            violation = self.cause_of(error)
            self.record.end_with(violation)
            if self.options.shrink and self.record.failures:
                raise violation from None
            return False
        return result is not False

    def cause_of(self, error):
        """A dead process explains whatever else went wrong."""
        violation = error
        if not isinstance(error, Violation):
            violation = Violation("equal", "the model cannot read a response", traceback.format_exc(-4))
            violation.subject = repr(error)[:60]
        try:
            if violation.invariant != "alive":
                self.world.cluster.check_alive()
        except Violation as crash:
            return crash
        return violation

    @initialize(seed=SEEDS)
    def start(self, seed):
        # Hypothesis begins with its simplest example, which repeats one step.
        assume(any(seed))
        self.begin(seed)

    def take_tour(self) -> None:
        try:
            self.begin(self.record.seed)
            for change, ask in tour.STEPS.items():
                for operation in (change, tables.compare_all_tables, ask):
                    self.step(operation, self.world.random.randbytes(8))
                self.agrees_with_the_model()
        finally:
            self.world.close()

    def begin(self, seed: bytes | int) -> None:
        self.record.begin()
        self.world = World(self.record, self.port, self.options.timeout)
        self.world.random = random.Random(seed)
        self.attempt(set_up, self.record.topology)

    def step(self, operation, seed):
        if self.record.is_over:
            return
        self.world.random = random.Random(seed)
        self.record.steps.append(operation.__name__)
        self.record.operations[operation.__name__] += self.attempt(operation)
        if self.options.disks and operation not in ON_SMALL_DISKS and self.world.random.random() < 0.25:
            self.attempt(room.check_room)
            self.step(self.world.random.choice(ON_SMALL_DISKS), self.world.random.randbytes(8))

    @invariant()
    def agrees_with_the_model(self):
        for check in AFTER_EACH_STEP:
            self.attempt(check)

    def teardown(self):
        if self.world is None:
            return
        try:
            if sys.exception() is None:
                self.finish()
        finally:
            self.world.close()

    def finish(self):
        # Hypothesis turns many rules off in each run. This way, consecutive seeds try every operation.
        for operation in list(OPERATIONS)[self.record.seed % SEEDS_FOR_ALL :: SEEDS_FOR_ALL]:
            self.step(operation, self.world.random.randbytes(8))
            self.agrees_with_the_model()
        self.record.steps.append("at the end")
        for check in AT_THE_END:
            self.attempt(check)


def add_rule(name, operation):
    def step(self, seed):
        self.step(operation, seed)

    step.__name__ = name
    setattr(Machine, name, rule(seed=SEEDS)(step))


# Rules have no weights, so an operation gets as many rules as it weighs.
for weighted, weight in OPERATIONS.items():
    for copy in range(weight):
        add_rule(f"{weighted.__name__}_{copy}", weighted)
