import Bytes
import CommandLine
import Diagnosis
import HTTPWire
import Linux

/// Hosts that have no event left, while a notification about a wrong setting still names them.
enum OrphanedHosts {
    /// Names them on standard error after an erasure. Their names get into no record of a read.
    static func warn(_ status: ClusterView, _ client: HTTPClient) {
        let hosts = status.doubtedSettings.map(\.host)
        for host in Set(hosts).sorted() where !host.isEmpty {
            let target =
                "/v1/events?purpose=erasure&newest=1&host_name=\(PercentEncoding.encode(host))"
            guard (try? client.answer(to: HTTPRequest(target: target)))?.isEmpty == true else {
                continue
            }
            let warning =
                "warning: no event of the host \(host) is left that you may read, but its name stays in a notification and in "
                + "the nodes' files: daybook erase --search \(ShellWord.quoted(host)) --dry-run"
            StandardStream.error.write(Printable.text(warning) + "\n")
        }
    }
}
