"""Kubernetes with one machine, inside an `Engine`, and the shipped StatefulSet on it.

All parts are the real ones, except that dnsmasq stands in for CoreDNS and the volumes are made beforehand.
"""

import contextlib
import http.client
import json
import secrets
import ssl
import subprocess
import threading
from collections.abc import Iterator
from pathlib import Path
from unittest import SkipTest

from support.containers import Hosts, eventually
from support.engine import HOST_NAME, IMAGE, Engine
from support.harness import ROOT, require

PROGRAMS = Path(ROOT, ".build", "kubernetes")
NAMESPACE = "audit"
MACHINE = "10.77.2.1"
API_PORT = 6443
PAUSE = "#include <unistd.h>\nint main(void) { pause(); }\n"
BRIDGE = {
    "type": "bridge",
    "bridge": "pods",
    "isDefaultGateway": True,
    "hairpinMode": True,
    "ipam": {"type": "host-local", "dataDir": "/run/addresses", "subnet": "10.77.1.0/24"},
}
CONTROLLERS = (
    *("disruption", "endpointslice", "garbagecollector", "job", "nodelifecycle", "persistentvolume-binder"),
    *("pv-protection", "pvc-protection", "serviceaccount", "statefulset"),
)
# The kubelet writes to fixed places below /var, and insists on three settings of the kernel. It gets
# private folders, and files that have its values already.
PREPARE = f"""ip address add {MACHINE}/32 dev lo
    ip route add 10.96.0.0/24 dev lo src {MACHINE}
    iptables --policy FORWARD ACCEPT
    mount -t tmpfs tmpfs /var/log
    mount -t tmpfs tmpfs /var/lib
    echo 1 >one
    echo 10 >ten
    mount --bind one /proc/sys/kernel/panic_on_oops
    mount --bind one /proc/sys/vm/overcommit_memory
    mount --bind ten /proc/sys/kernel/panic
    openssl genrsa -out accounts.key 2048
    cc -static -o pause pause.c
    tar --create pause | docker import --change 'CMD ["/pause"]' - localhost/pause:latest
    docker save localhost/pause:latest {IMAGE} | ctr -a ../containerd.sock -n k8s.io images import -"""


def require_kubernetes() -> None:
    """The programs are large, so only these tests fetch them."""
    if not (PROGRAMS / "cni").exists():
        subprocess.run([Path(ROOT, "tools", "setup"), "--kubernetes"], stdin=subprocess.DEVNULL, check=False)
    if not (PROGRAMS / "cni").exists():
        raise SkipTest("Kubernetes is not installed: tools/setup --kubernetes needs micromamba for it")
    for program in ("cc", "openssl"):
        require(program)


class Kubernetes:
    """It ends with the engine. `kubectl` there uses `NAMESPACE`."""

    def __init__(self, engine: Engine) -> None:
        require_kubernetes()
        self.engine, self.directory = engine, engine.directory / "kubernetes"
        self.token = secrets.token_hex(16)
        self.volume_count = 0
        engine.variables["PATH"] += f":{PROGRAMS}/bin"
        engine.variables["KUBECONFIG"] = str(self.directory / "kubeconfig")
        self.write_files()
        engine.run(PREPARE, inside=self.directory)
        self.start_control_plane()
        self.start_machine()

    def start(self, *words: object) -> None:
        self.engine.start(*words, inside=self.directory)

    def write_files(self) -> None:
        (self.directory / "names").mkdir(parents=True)
        server = {"server": f"https://127.0.0.1:{API_PORT}", "insecure-skip-tls-verify": True}
        access = {
            "current-context": "test",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": "test", "user": {"token": self.token}}],
            "contexts": [
                {"name": "test", "context": {"cluster": "test", "user": "test", "namespace": NAMESPACE}}
            ],
        }
        for name, text in {
            "kubeconfig": json.dumps(access),
            "kubelet.json": json.dumps(self.kubelet_settings()),
            "tokens.csv": f"{self.token},test,1,system:masters\n",
            "pause.c": PAUSE,
        }.items():
            (self.directory / name).write_text(text)
        network = self.engine.directory / "cni"
        (network / "bin").symlink_to(PROGRAMS / "cni/usr/lib/cni")
        (network / "pods.conflist").write_text(
            json.dumps({"cniVersion": "0.4.0", "name": "pods", "plugins": [BRIDGE]})
        )

    def kubelet_settings(self) -> dict:
        return {
            "apiVersion": "kubelet.config.k8s.io/v1beta1",
            "kind": "KubeletConfiguration",
            "containerRuntimeEndpoint": f"unix://{self.engine.directory}/containerd.sock",
            "address": MACHINE,
            "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
            "authorization": {"mode": "AlwaysAllow"},
            "cgroupDriver": "cgroupfs",
            "cgroupRoot": f"/{self.engine.control_group}",
            "enforceNodeAllocatable": [],
            "failSwapOn": False,
            "failCgroupV1": False,
            "oomScoreAdj": 0,
            "featureGates": {"KubeletInUserNamespace": True},
            "makeIPTablesUtilChains": False,
            "clusterDNS": [MACHINE],
            "clusterDomain": "cluster.local",
            "resolvConf": "",
            "podLogsDir": f"{self.directory}/pods",
            "volumePluginDir": f"{self.directory}/plugins",
            "evictionHard": {"nodefs.available": "0%", "imagefs.available": "0%"},
            "imageGCHighThresholdPercent": 100,
            "localStorageCapacityIsolation": False,
        }

    def start_control_plane(self) -> None:
        self.start("etcd", "--data-dir=etcd", "--unsafe-no-fsync", "--log-level=error")
        self.start(
            *("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir=api"),
            *("--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", f"--secure-port={API_PORT}"),
            *("--endpoint-reconciler-type=none", "--token-auth-file=tokens.csv"),
            *("--service-account-key-file=accounts.key", "--service-account-signing-key-file=accounts.key"),
            *("--service-account-issuer=https://localhost", "--service-cluster-ip-range=10.96.0.0/24"),
            "--kubelet-preferred-address-types=InternalIP",
        )
        eventually(lambda: self.engine.succeeds("kubectl get --raw /readyz"), "the API server is ready")
        common = ("--kubeconfig=kubeconfig", "--secure-port=0", "--leader-elect=false")
        controllers = f"--controllers={','.join(CONTROLLERS)}"
        self.start("kube-controller-manager", *common, controllers, "--flex-volume-plugin-dir=plugins")
        self.start("kube-scheduler", *common)
        self.engine.run(f"kubectl create namespace {NAMESPACE}")

    def start_machine(self) -> None:
        hierarchies = "findmnt --noheadings --list --types cgroup,cgroup2 --output TARGET"
        self.engine.run(f"for top in $({hierarchies}); do mkdir -p $top/{self.engine.control_group}; done")
        (self.directory / "pods").mkdir()
        self.start(
            *("kubelet", "--config=kubelet.json", "--kubeconfig=kubeconfig", f"--node-ip={MACHINE}"),
            *(f"--root-dir={self.directory}/kubelet", "--cert-dir=kubelet-certificates"),
        )
        # The zeros keep it from changing the kernel's settings.
        self.start(
            *("kube-proxy", "--kubeconfig=kubeconfig", "--proxy-mode=iptables", "--oom-score-adj=0"),
            *("--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0"),
            "--conntrack-tcp-timeout-close-wait=0",
        )
        self.engine.start_name_server(MACHINE, f"--addn-hosts={self.directory}/names")
        is_ready = f"kubectl wait --for=condition=Ready --timeout=1s node/{HOST_NAME}"
        eventually(lambda: self.engine.succeeds(is_ready), "the machine is ready")

    def add_volumes(self, count: int) -> None:
        """Each is like a new ext4 disk: root owns it, and it has lost+found."""
        machine = {"key": "kubernetes.io/hostname", "operator": "In", "values": [HOST_NAME]}
        for _ in range(count):
            self.volume_count += 1
            path = self.directory / f"volume-{self.volume_count}"
            (path / "lost+found").mkdir(0o700, parents=True)
            spec = {
                "capacity": {"storage": "100Gi"},
                "accessModes": ["ReadWriteOnce"],
                "local": {"path": str(path)},
                "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [machine]}]}},
            }
            volume = {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": path.name}}
            self.engine.run(f"kubectl create -f - <<< '{json.dumps(volume | {'spec': spec})}'")

    def items(self, group: str, kind: str) -> list[dict]:
        context = ssl.create_default_context(cafile=self.directory / "api" / "apiserver.crt")
        connection = http.client.HTTPSConnection("127.0.0.1", API_PORT, timeout=120, context=context)
        with self.engine.network(), contextlib.closing(connection):
            headers = {"Authorization": f"Bearer {self.token}"}
            connection.request("GET", f"/{group}/namespaces/{NAMESPACE}/{kind}", headers=headers)
            return json.load(connection.getresponse())["items"]

    def names(self) -> Iterator[str]:
        """What CoreDNS would answer, as lines of a hosts file."""
        domain = f"{NAMESPACE}.svc.cluster.local"
        headless = set()
        for service in self.items("api/v1", "services"):
            name, address = service["metadata"]["name"], service["spec"]["clusterIP"]
            if address == "None":
                headless.add(name)
            else:
                yield f"{address} {name}.{domain}\n"
        for endpoints in self.items("apis/discovery.k8s.io/v1", "endpointslices"):
            name = endpoints["metadata"]["labels"]["kubernetes.io/service-name"]
            for endpoint in endpoints.get("endpoints") or []:
                if name in headless and endpoint["conditions"]["ready"]:
                    yield f"{endpoint['addresses'][0]} {endpoint['hostname']}.{name}.{domain}\n"

    @contextlib.contextmanager
    def serving_names(self) -> Iterator[None]:
        stopping, file = threading.Event(), self.directory / "names" / "hosts"

        def follow():
            while not stopping.wait(1):
                if (text := "".join(self.names())) != file.read_text():
                    file.write_text(text)
                    self.engine.run(f"kill -HUP $(cat /run/dnsmasq-{MACHINE}.pid)")

        file.touch()
        thread = threading.Thread(target=follow)
        thread.start()
        try:
            yield
        finally:
            stopping.set()
            thread.join()


class StatefulSet(Hosts):
    names = ("daybook-0", "daybook-1", "daybook-2")
    client_name = f"daybook.{NAMESPACE}.svc"

    def daybook(self, host, words, code=0):
        __tracebackhide__ = True
        return self.run(f"kubectl exec {host} -- daybook {words}", code=code)

    def log(self, host):
        return self.run(f"kubectl logs {host}", code=None).output

    def addresses(self):
        return [(self.run("kubectl get service/daybook --output=json").json["spec"]["clusterIP"], 7400)]

    def pods(self) -> dict[str, dict]:
        pods = self.run("kubectl get pods --selector=app=daybook --output=json").json["items"]
        return {pod["metadata"]["uid"]: pod for pod in pods}

    @staticmethod
    def is_ready(pod: dict) -> bool:
        containers = pod["status"].get("containerStatuses", [])
        return "deletionTimestamp" not in pod["metadata"] and any(row["ready"] for row in containers)
