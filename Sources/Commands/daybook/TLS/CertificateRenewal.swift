import Bytes
import CommandLine
import Diagnosis
import Linux
import Records
import Server

/// Keeps the certificates of a running `serve` valid.
final class CertificateRenewal: Sendable {
    /// The time between two looks. The wall clock counts, so one that is set causes a look at once.
    private static let periodMicroseconds: Int64 = 60_000_000
    /// The authority of a single container permits this name and its siblings, so that clients keep
    /// their `ca.pem` when it grows by the shipped `compose.yaml`.
    private static let firstComposeHost: String = "db1"

    let state: Locked<RenewalState> = .init(RenewalState())
    private let certificates: HostCertificates
    private let names: [String]
    /// The hosts of `--cluster-hosts`, which a new authority covers.
    private let listed: [String]
    /// Further names, which are left out silently if the authority does not permit them.
    private let local: [String]
    private let node: NodeID?
    /// The administrator's certificate, which is only checked.
    private let external: TLSFiles?
    /// The files as the server has loaded them.
    private let loaded: Locked<[[UInt8]?]> = .init([])

    /// Issues what is missing or due: for HTTPS unless `names` is empty, and for peers if there is a
    /// `node`. Fails only if a certificate is still missing, so a full disk does not prevent a start.
    init(
        _ certificates: HostCertificates, names: [String], node: NodeID?, external: TLSFiles? = nil,
        listed: [String] = [], local: [String] = []
    ) throws {
        // At a terminal, loading a key may ask for its passphrase.
        self.external = StandardStream.input.isTerminal ? nil : external
        self.certificates = certificates
        self.names = try names.flatMap(SetupHosts.names)
        (self.node, self.listed, self.local) = (node, listed, local)
        let isFirst = !names.isEmpty && !SmallFile.exists(certificates.web.certificate)
        if !listed.isEmpty || !local.isEmpty && isFirst {
            let hosts = listed.isEmpty ? [Self.firstComposeHost] : listed
            try certificates.createAuthorities(for: hosts + self.names + local)
        }
        look()
        for (file, error) in state.withLock({ $0.errors }).sorted(by: <)
        where !SmallFile.exists(file) {
            throw CommandFailure(.local, "cannot issue \(file): \(error)")
        }
    }

    /// Looks every minute on a thread of its own, and calls `reload` after a change.
    func start(reload: @escaping @Sendable () -> Void) throws(SystemError) {
        guard !names.isEmpty || node != nil || external != nil else { return }
        _ = try Thread.start(name: "certificates") { [self] in
            var last: Int64 = 0
            while true {
                Thread.sleep(milliseconds: 1_000)
                let now = Clock.wallMicroseconds()
                guard abs(now - last) >= Self.periodMicroseconds else { continue }
                last = now
                if look() { reload() }
            }
        }
    }

    /// Renews what is due, and says whether the files have changed since the last look.
    @discardableResult func look() -> Bool {
        var next = RenewalState()
        if !names.isEmpty { lookAtWeb(&next) }
        if let external {
            do { _ = try TLSContext.web(external) } catch {
                next.errors[external.certificate] = "\(error)"
            }
        }
        if let node {
            // The gateway's certificate is issued last, and its row in the status stands for both.
            let file = certificates.gateway.certificate
            next.coversNodes = true
            next.files.formUnion([file, certificates.gateway.authority].compactMap { $0 })
            do { try certificates.renewPeers(of: node) } catch { next.errors[file] = "\(error)" }
        }
        let known = state.withLock { exchange(&$0, with: next) }.errors
        for (file, error) in next.errors.sorted(by: <) where known[file] != error {
            _ = StandardStream.error.offer("daybook: cannot renew \(file): \(error)\n")
        }
        // Nobody sends SIGHUP when the mounted files of a container change.
        let mounted =
            Installation.local.isContainer ? external.map { [$0.certificate, $0.key] } : nil
        let contents = (next.files.sorted() + [certificates.node.certificate] + (mounted ?? [])).map
        {
            try? SmallFile.read($0, limit: TLSCommand.limit)
        }
        return loaded.withLock { exchange(&$0, with: contents) } != contents
    }

    /// A listed host or single container leaves out the names that its authority does not permit.
    private func renewWeb(_ next: inout RenewalState) throws -> Bool {
        guard !local.isEmpty else { return try certificates.renewWeb(names: names) }
        let local = self.local.filter { !names.contains($0) }
        let refused = try certificates.refusedNames(
            among: names + listed.filter { !names.contains($0) } + local)
        let permitted = (names + local).filter { !refused.contains($0) }
        // Without any name the host still needs a key, by which joining hosts know it.
        guard
            try certificates.renewWeb(names: permitted.isEmpty ? names : permitted, isChecked: true)
        else { return false }
        next.refusedNames = refused.filter { !local.contains($0) }
        return true
    }

    private func lookAtWeb(_ next: inout RenewalState) {
        let file = certificates.web.certificate
        do {
            guard try renewWeb(&next) else { return }
        } catch { next.errors[file] = "\(error)" }
        next.files.insert(file)
        next.webAuthority = try? TLSCertificate(reading: certificates.webAuthority)
        if let start = next.webAuthority?.start, start > Clock.wallMicroseconds() / 1_000_000 {
            next.errors[file] =
                "its certificate authority is not valid before \(TLSRenewal.date(start)). If this host's clock is "
                + "right, run `daybook tls renew --dir \(ShellWord.quoted(certificates.directory))`"
        }
    }
}
