"""Both libraries against three hosts with HTTPS, through proxies that drop, cut and delay responses.

After each step, every post that returned is recorded once and in its writer's order, and each copy equals
`daybook search`: the tables of both example readers, and what both libraries' subscriptions delivered.
"""

import pytest
from support.faulty_proxy import Fault
from support.harness import until
from support.library_drivers import LANGUAGES
from support.library_site import HOSTS, Example, Site, mark_of
from support.listed_hosts import SECONDS
from support.wire import event


def spooling(site):
    return [writer for writer in site.writers if writer.settings]


def examples(site):
    return [reader for reader in site.readers if isinstance(reader, Example)]


def returned_marks(site):
    return {mark for writer in site.writers for mark in writer.returned}


def run_jobs(site):
    for writer in spooling(site):
        assert writer.driver.items("run", script="Import", file="Orders.fmp12", note={"rows": 3})


class TestThreeHosts:
    @pytest.fixture(scope="class")
    @classmethod
    def site(cls, scratch):
        with Site(scratch / "site") as site:
            site.open()
            yield site

    def test_responses_are_dropped_cut_and_delayed(self, site):
        with site.writing():
            for fault in (Fault.DROP, Fault.CUT, Fault.DELAY):
                until(
                    lambda fault=fault: sum(each.method == "POST" for each in site.spoiled(fault)) >= 4,
                    SECONDS,
                    f"posts meet the fault {fault.name}",
                )
        site.assert_right()

    @pytest.mark.parametrize("fault", [Fault.DROP, Fault.CUT], ids=lambda fault: fault.name)
    def test_each_writer_loses_a_response(self, site, fault):
        for writer in site.writers:
            for count in (1, 3):
                faults = iter([fault])
                site.choose(
                    lambda exchange, faults=faults: (
                        Fault.NONE
                        if "subscriptions" in exchange.target or exchange.method == "GET"
                        else next(faults, Fault.NONE)
                    )
                )
                assert all(receipt["spooled"] or receipt["duplicate"] for receipt in writer.post(count))
        site.choose(site.random_fault)
        site.assert_right()

    def test_each_host_is_killed_and_so_is_the_leader(self, site):
        """Each host has a gateway, so every client loses the one that it uses."""
        with site.writing():
            for choose in (site.leader, *(lambda host=host: host for host in HOSTS)):
                host = choose()
                site.kill(host)
                site.until_written()
                site.revive(host)
        site.assert_right()

    def test_all_hosts_are_down(self, site):
        with site.writing():
            site.kill(*HOSTS)
            site.until_written(spooling(site))
            assert all(list(writer.returned.values())[-1]["spooled"] for writer in spooling(site))
            # One host alone answers, but has no majority.
            site.start(1)
            site.until_written(spooling(site))
            site.revive(2, 3)
        site.assert_right()

    def test_writers_are_killed_while_they_send_their_spools(self, site):
        for writer in spooling(site):
            site.choose(lambda _: Fault.UNSENT)
            assert all(receipt["spooled"] for count in (1, 4, 1) for receipt in writer.post(count))
            writer.driver.kill()
            writer.start()
            held = len(site.spoiled(Fault.HOLD))
            site.choose(lambda exchange: Fault.HOLD if exchange.target == "/v1/events" else Fault.NONE)
            writer.driver.begin("flush")
            until(lambda held=held: len(site.spoiled(Fault.HOLD)) > held, SECONDS, "the events have arrived")
            writer.driver.kill()
            writer.start()
        site.choose(site.random_fault)
        site.assert_right()

    def test_the_example_readers_are_killed(self, site):
        with site.writing():
            for reader in examples(site):
                reader.kill()
            site.until_written()
            for reader in examples(site):
                reader.start()
        site.assert_right()

    def test_a_compaction_removes_the_starts_of_runs(self, site):
        run_jobs(site)
        driver = spooling(site)[0].driver
        driver.call("post", event=event("late-start", stop_time="2026-11-24T03:12:00Z"))
        driver.call("post", event=event("late-start"))
        site.assert_right()

        def revisions():
            return [row["revision"] for row in site.read("replay", "--query", "script:Import")]

        def has_compacted():
            """A compaction keeps what a subscription has not acknowledged yet."""
            site.run(1, "compact", "--wait")
            return revisions() == [2, 2]

        assert sorted(revisions()) == [1, 1, 2, 2]
        with site.writing():
            until(has_compacted, SECONDS, "the starts are gone", 0.2)
        site.assert_right()

    def test_an_erasure_reaches_every_copy(self, site):
        for writer in site.writers:
            mark, receipt = next(iter(writer.returned.items()))
            site.run(1, "erase", "--reason", "request 12", "--wait", "--", receipt["unique_id"])
            site.gone.add(mark)
        site.assert_right()

    def test_a_restore_loses_only_the_posts_after_its_backup(self, site, scratch):
        site.run(1, "backup", scratch / "backup")
        backed_up = returned_marks(site)
        # The backup has the first subscriptions, and lacks these.
        site.subscribe("later")
        with site.writing():
            pass
        site.assert_right()
        site.gone |= returned_marks(site) - backed_up
        # These readers come back when the new log is longer than the one that their cursors name.
        absent = [Example(language, site.client_settings, site.directory, "absent") for language in LANGUAGES]
        site.readers += absent
        site.until_copies_are_equal()
        end = site.status(1)["next_sequence"]
        for reader in absent:
            reader.kill()

        site.kill(*HOSTS)
        assert all(receipt["spooled"] for writer in spooling(site) for receipt in writer.post(3))
        site.restore(scratch / "backup")
        with site.writing():
            until(lambda: site.status(1).get("next_sequence", 0) > end, SECONDS, "the log grows", 0.5)
        for reader in absent:
            reader.start()
        site.assert_right()
        for reader in examples(site):
            assert set(map(mark_of, reader.table("set_aside").values())) >= site.gone - backed_up

    def test_new_readers_get_the_same_copy(self, site):
        site.subscribe("new")
        site.readers += [
            Example(language, site.client_settings, site.directory, "new") for language in LANGUAGES
        ]
        site.assert_right()
