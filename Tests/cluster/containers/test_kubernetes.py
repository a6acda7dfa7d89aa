"""The shipped StatefulSet and restore Job under a real kubelet, by the guide's commands."""

import pytest
from support.containers import block, eventually
from support.guides import replaced
from support.kubernetes import Kubernetes, StatefulSet

pytestmark = pytest.mark.long_only


def until_replaced(hosts, pods):
    eventually(lambda: not pods.keys() & hosts.pods().keys(), "the old pods are gone")


def lose_data(hosts, *names):
    """Of all these hosts at once, while none runs."""
    hosts.run("kubectl scale statefulset/daybook --replicas=0")
    hosts.run("kubectl wait --for=delete pod --selector=app=daybook --timeout=5m")
    hosts.run("kubectl delete " + " ".join(f"pvc/data-{name}" for name in names))
    hosts.run("kubectl scale statefulset/daybook --replicas=3")
    hosts.run("kubectl wait --for=create " + " ".join(f"pod/{name}" for name in hosts.names))
    hosts.run("kubectl wait --for=jsonpath={.status.phase}=Running pod --selector=app=daybook --timeout=5m")


def edit_job(hosts, replacements):
    file = hosts.folder / "kubernetes-restore.yaml"
    file.write_text(replaced(file.read_text(), replacements))


class TestStatefulSet:
    @pytest.fixture(scope="class")
    @staticmethod
    def hosts(engine, scratch):
        kubernetes = Kubernetes(engine)
        kubernetes.add_volumes(12)
        with kubernetes.serving_names():
            yield StatefulSet(engine, scratch / "source")

    def test_three_pods_form_a_cluster_that_clients_reach_by_the_service(self, hosts):
        hosts.run(block("kubectl create secret"))
        hosts.until_whole()
        hosts.post()
        hosts.assert_nothing_lost()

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
            eventually(is_replaced, "three new pods are ready")
        assert hosts.until_whole() == numbers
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
        edit_job(hosts, {"daybook-0": "daybook-2"})
        hosts.run(block("kubectl create -f"), seconds=900)
        hosts.until_whole()
        assert hosts.status("daybook-0")["cluster_id"] != before
        hosts.post()
        hosts.assert_nothing_lost()

    def test_the_job_restores_from_a_backup(self, hosts):
        hosts.daybook("daybook-2", "backup /var/backups/daybook --keep 14")
        lose_data(hosts, *hosts.names)
        hosts.until_logged("daybook-2", "restore")
        edit_job(hosts, {"SOURCE, value: /var/lib/daybook": "SOURCE, value: /var/backups/daybook"})
        hosts.run(block("kubectl create -f"), seconds=900)
        hosts.until_whole()
        hosts.run("kubectl exec daybook-0 -- daybook tls show-ca > ca.pem")
        hosts.post()
        hosts.assert_nothing_lost()
