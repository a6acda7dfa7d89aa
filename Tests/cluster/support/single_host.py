"""The package on one booted host, as its administrator and a client on another machine see it."""

import base64
import json
import shutil
from pathlib import Path
from typing import Any

from support.booted import CLIENT, DEADLINE_SECONDS, Network
from support.guides import PACKAGED_BACKUPS, guide, replaced
from support.harness import until
from support.ntfy import Ntfy
from support.packaging import Packages
from support.three_hosts import DB1, Secure
from support.wire import CREATE, JSON_TYPE, Answer, bearer, event

ADMINISTRATOR = "--token-file /var/lib/daybook/admin-token"
DEFAULT_DIRECTORY = "/var/backups/daybook"
EMAIL, PASSWORD = "ada@example.com", "a long password"


class Client:
    """Knows the server's name, its authority and some secrets, and never learns new ones."""

    def __init__(self, authority: Path, token: str, ping_key: str) -> None:
        self.authority, self.token, self.ping_key = authority, token, ping_key
        self.sequences: dict[str, int] = {}

    def ask(self, *request: Any) -> Answer:
        with Secure(DB1, self.authority) as connection:
            answer = connection.ask(*request)
        assert answer.status == 200, answer.body
        return answer

    def post(self, count: int = 1) -> None:
        for _ in range(count):
            name = f"run-{len(self.sequences)}"
            body = json.dumps(event(name, token=self.token)).encode()
            self.sequences[name] = self.ask("POST", CREATE, body, JSON_TYPE).json["data"]["sequence"]

    def report_failure(self, script: str) -> None:
        self.ask("GET", f"/ping/{self.ping_key}/{script}/fail")

    def assert_a_user_reads_all_posts(self) -> None:
        login = json.dumps({"email": EMAIL, "password": PASSWORD, "application": "planox2"}).encode()
        plain = [("Content-Type", "text/plain")]
        session = self.ask("POST", "/api/v1/sessions/create", base64.b64encode(login), plain).json["data"]
        rows = self.ask("GET", "/v1/events", b"", bearer(session["token"])).lines
        found = {row["unique_id"]: row["sequence"] for row in rows if row["script_name"] == "Nightly"}
        assert found == self.sequences


class SingleHost:
    """A new Debian, without the package. `phone` gets its messages, and `desk` is a directory away from it."""

    def __init__(self, network: Network, packages: Packages, phone: Ntfy, desk: Path, name: str = DB1) -> None:
        self.network, self.packages, self.phone, self.desk = network, packages, phone, desk
        self.host = network.new_host(name)

    def replace_host(self) -> None:
        self.host.cut_power()
        self.host = self.network.new_host(DB1)

    def follow(self, words: str, variables: str = "") -> str:
        """Runs the block of the backup guide that has these words."""
        return self.host.run(f"{variables}\n{guide(words, PACKAGED_BACKUPS)}")

    def daybook(self, command: str) -> str:
        return self.host.run(f"daybook {command} {ADMINISTRATOR}")

    def until_ready(self) -> None:
        self.host.until_done(f"daybook token list {ADMINISTRATOR}")

    def install_release(self, version: str) -> None:
        """Today's README does not fit an older release, whose `status` needs a token."""
        self.host.install(self.packages.released_deb(version))
        self.host.run("systemctl enable --now daybook-serve")
        self.until_ready()

    def start(self) -> None:
        self.host.run(replaced(guide("daybook-serve", "README.md"), {"tools/package --install": ":"}))

    def install(self) -> None:
        """Follows the README, and waits for the backup that comes by itself."""
        self.host.install(self.packages.deb)
        self.start()
        self.until_backed_up()

    def go_live(self) -> Client:
        """Turns on HTTPS, adds a user, secrets and a monitor of all scripts, and posts some events."""
        self.host.run(f"""umask 077
            daybook tls make-ca --dir tls
            daybook tls issue --dir tls --web --host {DB1}
            for kind in pem key; do cp tls/web-{DB1}.$kind /etc/daybook/web.$kind; done
            sed -i 's/^#DAYBOOK_/DAYBOOK_/' /etc/daybook/serve.conf
            echo DAYBOOK_SINK_ALLOW={CLIENT} >> /etc/daybook/serve.conf
            systemctl restart daybook-serve""")
        self.until_ready()
        self.host.run(f"""umask 077
            echo '{PASSWORD}' > password
            echo {self.phone.url("phone")} > url
            export DAYBOOK_TOKEN_FILE=/var/lib/daybook/admin-token
            daybook user create {EMAIL} --access editor --application planox2 --password-file password
            daybook token create --kind admin --name spare --out spare
            daybook token create --application planox2 --out token
            daybook token create --ping --application planox2 --name web1 --out ping-key
            daybook target create phone --kind ntfy < url
            daybook monitor create everything --all-scripts --notify ntfy:phone""")
        authority = Path(shutil.copy(self.host.home / "tls/ca.pem", self.desk))
        client = Client(authority, *self.host.run("cat token ping-key").split())
        client.post(20)
        return client

    def message(self, words: str) -> str | None:
        texts = (f"{each.get('title', '')}\n{each['message']}" for each in self.phone.messages("phone"))
        return next((text for text in texts if words in text.replace("\N{WORD JOINER}", "")), None)

    # Backups

    def destinations(self) -> dict[str, dict[str, Any]]:
        status = json.loads(self.daybook("status --json"))
        places = status["backups"]["destinations"]
        return {each["directory"]: each for each in places if each["host"] == self.host.name}

    def dated_backups(self, directory: str = DEFAULT_DIRECTORY) -> list[str]:
        return self.host.run(f"shopt -s nullglob; echo {directory}/2*").split()

    def until_idle(self) -> None:
        self.host.until_done('test -z "$(systemctl list-jobs --no-legend daybook-backup.service)"')
        self.host.until_done("systemctl is-active daybook-backup | grep -Ex 'inactive|failed'")

    def until_backed_up(self, directory: str = DEFAULT_DIRECTORY, sequence: int = 0) -> dict[str, Any]:
        """Waits until the status has a verified backup that reaches the sequence, and returns its record."""

        def has_ended() -> bool:
            record = self.destinations().get(directory, {})
            return "failure" in record or record.get("last_sequence", -1) >= sequence

        until(has_ended, DEADLINE_SECONDS, f"the status has a backup in {directory}", 1)
        self.until_idle()
        record = self.destinations()[directory]
        assert "failure" not in record and record["verified"], record
        return record

    def back_up(self, client: Client, directory: str = DEFAULT_DIRECTORY) -> dict[str, Any]:
        """Runs the service, whose backup must have the client's posts."""
        self.until_idle()
        self.host.run("systemctl reset-failed; systemctl start daybook-backup")
        return self.until_backed_up(directory, max(client.sequences.values()))

    def miss_a_night(self) -> None:
        """Reboots as if the host had been off for days, so that an enabled timer is due."""
        self.host.run("""mkdir -p /etc/systemd/system/timer.d /var/lib/systemd/timers
            printf '[Timer]\\nRandomizedDelaySec=0\\n' > /etc/systemd/system/timer.d/at-once.conf
            touch --date '3 days ago' /var/lib/systemd/timers/stamp-daybook-backup.timer""")
        self.host.reboot()
        self.until_ready()
