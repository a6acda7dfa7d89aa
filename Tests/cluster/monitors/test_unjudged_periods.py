"""Messages about missed runs name Daybook's own outage, and say when a retirement has ended the watch."""

import email
import email.policy
from datetime import UTC, datetime

from support.harness import until
from support.monitored_runs import create_monitor, run
from support.smtp_alerts import make_certificate
from support.smtp_mock import mock_server

HOUR = 3_600
DAY = 24 * HOUR


def test_a_nightly_job_is_missed_during_an_outage_and_then_dismissed_and_retired(start_cluster, scratch):
    with mock_server(make_certificate(scratch / "tls")) as smtp:
        server = start_cluster(serve=True, fake_clock=True, flags=smtp.flags)

        def mail(number):
            until(lambda: len(smtp.messages) >= number, 90, f"mail number {number}")
            content = smtp.messages[number - 1][1]
            return email.message_from_bytes(content, policy=email.policy.default).get_content()

        last = server.clock.now() - 20 * HOUR
        starts = [datetime.fromtimestamp(last - night * DAY, UTC).isoformat() for night in range(20)]
        server.append([run("nightly", "backup", False, start_time=at, stop_time=at) for at in starts])
        members = {"observed_schedule": True, "grace_seconds": 1, "from": "daybook@example.com"}
        create_monitor(server, "nightly", "ops@example.com", **members)
        until(lambda: "1 job runs on time" in server.run("monitor", "list").stdout, 90, "the watch", 0.3)
        server.stop()
        server.clock.move(8 * HOUR)
        server.start()
        assert "backup did not run" in mail(1) and "Daybook was not listening" in mail(1)

        assert "next missed run is reported" in server.run("scripts", "dismiss", "backup").stdout
        assert mail(2).startswith("Dismissed: backup")
        server.restart()
        server.clock.move(DAY)
        assert mail(3).startswith("backup did not run")

        server.run("scripts", "retire", "backup")
        assert mail(4).startswith("Dismissed, and no longer watched: backup")
