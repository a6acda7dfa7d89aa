import BucketWire
import CommandLine
import Crypto
import Diagnosis
import HTTPWire
import JSON
import Linux
import Records

/// Tells the cluster how a backup ended. It never touches the backup's disk, which may hang.
struct BackupRecorder: Sendable {
    enum Outcome: Sendable {
        case succeeded(BackupRun.Result)
        case failed(reason: String)
    }

    private static let waitNanoseconds: UInt64 = 8_000_000_000

    private let arguments: Arguments
    private let trigger: BackupReport.Trigger
    let destination: String
    private let known: Locked<HTTPClient.Template?> = .init(nil)

    init(_ arguments: Arguments, directory: String) {
        self.arguments = arguments
        trigger = Self.isService ? .service : StandardStream.error.isTerminal ? .terminal : .script
        destination = Self.line(Self.destination(directory))
    }

    /// A bucket is one destination for all hosts. Of a refused URL only the scheme is kept, because
    /// the rest may hold a password.
    static func destination(_ path: String) -> String {
        guard let scheme = BackupLocation.scheme(of: path) else {
            return "\(host):\(recordedPath(path))"
        }
        return (try? BucketAddress(path) { _ in nil })?.url ?? scheme
    }

    /// Whether the package's timer or `serve --backup-directory` has started this backup.
    static var isService: Bool {
        isTimers || Environment.value(BackupCommand.nightlyVariable) != nil
    }

    private static var isTimers: Bool {
        let groups = (try? SmallFile.read("/proc/self/cgroup", limit: 65_536)) ?? []
        return groups.split { $0 == 0x0A || $0 == UInt8(ascii: "/") }
            .contains { $0.elementsEqual("daybook-backup.service".utf8) }
    }

    static func recordedPath(_ directory: String) -> String {
        if Bucket.isURL(directory) { return String(destination(directory).dropFirst("s3:".count)) }
        let names = ((try? Paths.absolute(directory)) ?? directory).split(separator: "/")
        return "/" + names.filter { $0 != "." }.joined(separator: "/")
    }

    /// A container gets a new host name each time that it is created, and is the same destination.
    /// A listed host keeps its name.
    static var host: String {
        if Installation.local.hasHostList {
            return Environment.value("DAYBOOK_HOST_NAME").flatMap { $0.contains(":") ? nil : $0 }
                ?? ThisHost.name
        }
        let marks = ["/.dockerenv", "/run/.containerenv", "/run/secrets/kubernetes.io"]
        return marks.contains { SmallFile.exists($0) } ? "container" : ThisHost.name
    }

    static func line(_ text: String) -> String {
        Printable.text(text).cut(toBytes: BackupReport.textBytes)
    }

    /// Makes the backup's client. The record reuses its token, which may have come from a pipe.
    func connect() throws -> HTTPClient {
        let client = try HTTPClient(arguments)
        let template = client.template
        known.withLock { $0 = template }
        return client
    }

    /// Makes one attempt, on a connection of its own. A good backup that is not recorded gets a warning.
    func record(_ outcome: Outcome) {
        do {
            let template = try known.withLock { $0 } ?? connect().template
            let client = try HTTPClient(template, cancellation: Wakeup())
            let head = try client.send(request(outcome), idleNanoseconds: Self.waitNanoseconds)
            if head.status == 200 { return printWarning(from: client) }
            if head.status == 401, Self.isTimers {
                Warnings.print(
                    "daybook: to get a new token on the server's host, remove "
                        + "/etc/daybook/backup-token and run `systemctl start daybook-backup`")
            }
            let refusal = ServiceRefusal(
                head, try client.collectBody(limit: HTTPClient.answerLimit))
            throw refusal.failure
        } catch {
            guard case .succeeded = outcome else { return }
            Warnings.print(
                "daybook: warning: the backup is good, but may be missing from Daybook's status: \(error)"
            )
        }
    }

    private func printWarning(from client: HTTPClient) {
        guard let response = try? JSONAnswer(try client.collectBody(limit: HTTPClient.answerLimit)),
            let warning = response.optionalText("warning", response.document.root)
        else { return }
        Warnings.print("daybook: warning: \(warning)")
    }

    private func request(_ outcome: Outcome) -> HTTPRequest {
        var body: JSONObject = ["destination": destination]
        switch outcome {
        case .succeeded(let result):
            let sequence: UInt64 = max(result.marker.nextSequence, 1) - 1
            // The cluster expects further runs of a script that keeps dated backups.
            let kind = trigger == .script && result.mayBeOneOff ? .terminal : trigger
            body += [
                "kind": "\(kind)", "sequence": sequence, "verified": result.repaired != nil,
                "uploaded": result.isUploaded, "same_disk": result.isOnServerDisk,
                "keep": result.generation == nil ? nil : result.marker.keeping?.text,
            ]
        case .failed(let reason): body += ["kind": "\(trigger)", "reason": Self.line(reason)]
        }
        return HTTPRequest(
            method: "POST", target: "/v1/cluster/backups", contentType: "application/json",
            body: body.jsonBytes, headers: [("Idempotency-Key", "\(RandomBytes.makeSeed())")])
    }
}
