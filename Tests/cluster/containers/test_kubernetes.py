"""The shipped StatefulSet and restore Job under a real kubelet, by the guide's commands."""

import os
import signal

import pytest
from support.containers import GUIDES_BUCKET, block, eventually, guides_bucket
from support.engine import HOST_NAME, IMAGE
from support.guides import replaced
from support.harness import ROOT
from support.kubernetes import NAMESPACE, Kubernetes, StatefulSet
from support.packaging import output
from support.releases import PREVIOUS

pytestmark = pytest.mark.long_only


def until_replaced(hosts, pods):
    eventually(lambda: not pods.keys() & hosts.pods().keys(), "the old pods are gone")


def lose_data(hosts, *names):
    """Of all these hosts at once, while none runs."""
    hosts.run("kubectl scale statefulset/daybook --replicas=0")
    hosts.run("kubectl wait --for=delete pod --selector=app=daybook --timeout=5m")
    hosts.run("kubectl delete " + " ".join(f"pvc/data-{name}" for name in names))
    hosts.run("kubectl scale statefulset/daybook --replicas=3")
    until_running(hosts)


def until_running(hosts):
    hosts.run("kubectl wait --for=create " + " ".join(f"pod/{name}" for name in hosts.names))
    hosts.run("kubectl wait --for=jsonpath={.status.phase}=Running pod --selector=app=daybook --timeout=5m")


def start_roll(hosts):
    """The guide's rollout, as a process."""
    return hosts.engine.start("bash", "-c", block("kubernetes-roll.sh"), inside=hosts.folder)


def edit(hosts, name, replacements):
    file = hosts.folder / name
    file.write_text(replaced(file.read_text(), replacements))


class TestStatefulSet:
    @pytest.fixture(scope="class")
    @staticmethod
    def hosts(engine, scratch):
        kubernetes = Kubernetes(engine)
        kubernetes.add_volumes(20)
        with kubernetes.serving_names():
            yield StatefulSet(engine, scratch / "source")

    @pytest.fixture(scope="class")
    @staticmethod
    def bucket(engine):
        with guides_bucket(engine) as variables:
            yield variables

    def test_the_file_can_be_applied_over_that_of_the_previous_release(self, hosts):
        old = output("git", "-C", ROOT, "show", f"{PREVIOUS.commit}:cluster/containers/kubernetes.yaml")
        (hosts.folder / "old.yaml").write_text(replaced(old, {"replicas: 3": "replicas: 0"}))
        hosts.run("kubectl apply -f old.yaml && kubectl apply -f kubernetes.yaml")

    def test_three_pods_form_a_cluster_that_clients_reach_by_the_service(self, hosts):
        hosts.run(block("--from-literal"), seconds=900)
        hosts.until_whole()
        hosts.post()
        hosts.assert_nothing_lost()

    def test_the_certificates_have_the_usual_names_of_the_service(self, hosts):
        ((address, port),) = hosts.addresses()
        for name in ("daybook", f"daybook.{NAMESPACE}.svc.cluster.local"):
            hosts.run(f"curl -fsS --cacert ca.pem --resolve {name}:{port}:{address} https://{name}:{port}/health/live")

    def test_each_host_backs_up_and_doctor_finds_nothing(self, hosts):
        hosts.until_backed_up()
        hosts.until_well()

    def test_the_budget_lets_one_pod_be_evicted(self, hosts):
        hosts.run("kubectl wait --for=jsonpath={.status.disruptionsAllowed}=1 pdb/daybook --timeout=4m")

    def test_a_rolling_restart_keeps_two_pods_ready_while_clients_post(self, hosts):
        pods, numbers = hosts.pods(), hosts.until_whole()

        def is_replaced():
            now = hosts.pods()
            ready = [pod for pod in now.values() if hosts.is_ready(pod)]
            assert len(ready) >= 2
            return len(ready) == 3 and not pods.keys() & now.keys()

        with hosts.clients():
            hosts.run("kubectl rollout restart statefulset/daybook")
            roll = start_roll(hosts)
            eventually(is_replaced, "three new pods are ready")
            assert roll.wait(300) == 0
        assert hosts.until_whole() == numbers
        hosts.assert_nothing_lost()

    def test_a_changed_template_costs_no_post_while_one_pod_is_down(self, hosts):
        """daybook-0 is Pending, as after the loss of its machine, and the new image does not exist."""
        hosts.run(f"kubectl cordon {HOST_NAME} && kubectl delete pod/daybook-0")
        hosts.run("kubectl wait --for=create pod/daybook-0")
        hosts.run("kubectl wait --for=jsonpath={.status.disruptionsAllowed}=0 pdb/daybook --timeout=4m")
        ready = {uid for uid, pod in hosts.pods().items() if hosts.is_ready(pod)}
        edit(hosts, "kubernetes.yaml", {IMAGE: "localhost/missing:latest"})
        with hosts.clients() as clients:
            retries, roll = clients.retries, start_roll(hosts)
            hosts.run("kubectl wait --for=jsonpath={.status.updatedReplicas}=1 statefulset/daybook --timeout=4m")
            hosts.run(f"kubectl uncordon {HOST_NAME}")
            eventually(lambda: "ImagePullBackOff" in str(hosts.pods()), "daybook-0 has tried the image")
            clients.until_more(100)
            assert clients.retries == retries and roll.poll() is None
        assert len(ready) == 2 and ready == {uid for uid, pod in hosts.pods().items() if hosts.is_ready(pod)}
        os.killpg(roll.pid, signal.SIGTERM)

    def test_the_corrected_template_is_rolled_out_with_a_bucket(self, hosts, bucket):
        variables = [line for line in bucket.splitlines() if line.startswith("AWS_")]
        (hosts.folder / "bucket.env").write_text("\n".join(variables))
        hosts.run(block("daybook-bucket"))
        changes = {"localhost/missing:latest": IMAGE, "value: /var/backups/daybook": f"value: {GUIDES_BUCKET}"}
        edit(hosts, "kubernetes.yaml", changes)
        before = hosts.pods()
        with hosts.clients():
            hosts.run(block("kubernetes-roll.sh"), seconds=900)
        assert not before.keys() & hosts.pods().keys()
        hosts.until_copied()
        hosts.assert_nothing_lost()

    def test_all_pods_are_deleted_at_once(self, hosts):
        pods, numbers = hosts.pods(), hosts.until_whole()
        with hosts.clients():
            hosts.run("kubectl delete pods --selector=app=daybook --wait=false")
            until_replaced(hosts, pods)
            assert hosts.until_whole() == numbers
        hosts.assert_nothing_lost()

    def test_an_emptied_volume_is_replaced(self, hosts):
        before = hosts.until_whole()
        with hosts.clients():
            hosts.run(block("pvc/data-daybook-1"))
            eventually(lambda: hosts.until_whole() != before, "daybook-1 has a new number")
        hosts.assert_nothing_lost()

    def test_the_job_restores_from_the_survivor(self, hosts):
        before = hosts.status("daybook-2")["cluster_id"]
        lose_data(hosts, "daybook-0", "daybook-1")
        names = {"value: daybook-0": "value: daybook-2", "-daybook-0}": "-daybook-2}"}
        edit(hosts, "kubernetes-restore.yaml", names)
        hosts.run(block("kubectl create -f"), seconds=900)
        hosts.until_whole()
        assert hosts.status("daybook-0")["cluster_id"] != before
        hosts.post()
        hosts.assert_nothing_lost()

    def test_one_command_brings_everything_back_from_the_bucket(self, hosts):
        hosts.until_copied()
        hosts.run("kubectl delete -f kubernetes.yaml && kubectl delete pvc --all", seconds=900)
        hosts.run("kubectl apply -f kubernetes.yaml")
        until_running(hosts)
        hosts.until_logged("daybook-0", f"daybook restore {GUIDES_BUCKET}")
        hosts.run(block("daybook-0 -- daybook restore"))
        hosts.until_whole()
        hosts.run("kubectl wait --for=condition=Ready pod --selector=app=daybook --timeout=4m")
        hosts.post()
        hosts.assert_nothing_lost()
