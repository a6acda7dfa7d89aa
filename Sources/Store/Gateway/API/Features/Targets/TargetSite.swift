package import Crypto
import Ledger
package import Records

/// A gateway's local state for targets, which is not in the directory.
package struct TargetSite: Sendable {
    /// The names in its secrets directory; nil if that cannot be listed.
    package var files: [String]? = []
    /// nil if it has no valid key file.
    package var key: SecretKey?
    /// The stored targets that `key` does not decrypt.
    package var unreadable: [String] = []
    /// The stored targets whose addresses need `--sink-allow`.
    package var forbidden: [String] = []
    /// The path of its genesis file, as a word for a shell.
    package var genesis: String = "FILE"
    /// The target of its heartbeat.
    package var heartbeat: String?
    /// Whether no other gateway can connect, as with a single `daybook serve`.
    package var isOnlyGateway: Bool = false

    package init() {}

    func hasFile(_ name: String) -> Bool { files?.contains(name) ?? false }

    /// nil if no target of this name is stored, or a file hides it.
    func storedKind(of name: String, _ directory: Directory?) -> Sink.Kind? {
        hasFile(name) ? nil : directory?.targets.row(named: name)?.kind
    }

    /// Why a recipient would get no message: it names a stored target with another kind, or no target.
    /// An unknown target passes if it is among `stored`, or may be another gateway's file.
    func misspelling(
        among recipients: [String], stored: [String] = [], _ directory: Directory?
    ) -> String? {
        for recipient in recipients {
            guard let target = ChatTarget(recipient), !hasFile(target.name) else { continue }
            if let kind = storedKind(of: target.name, directory) {
                guard kind != target.kind else { continue }
                return
                    "\(target.name) is no \(target.kind.slug) target: write \(kind.slug):\(target.name)"
            } else if isOnlyGateway, files != nil, !stored.contains(recipient) {
                return Self.missingReason(target.name, kind: target.kind)
            }
        }
        return nil
    }

    /// The name of its heartbeat, if that is neither a file nor a stored target of the kind json.
    func missingHeartbeat(_ directory: Directory) -> String? {
        heartbeat.flatMap { hasFile($0) || storedKind(of: $0, directory) == .json ? nil : $0 }
    }

    /// Why no gateway delivers to a sink, as far as this one can tell.
    func waitReason(of name: String, _ kind: Sink.Kind, _ directory: Directory?) -> String {
        let isStored = kind.hasSecretURL && storedKind(of: name, directory) != nil
        if isStored, unreadable.contains(name) { return Self.unreadableReason(name) }
        if isStored || hasFile(name) {
            return "no gateway has taken it on yet; if that lasts, run `daybook sink test \(name)`"
        }
        return kind.hasSecretURL
            ? Self.missingReason(name, kind: kind)
            : "it needs its secret in the file \(name) of a gateway's --sink-secrets directory"
    }

    /// Why a gateway cannot send to a stored target that it cannot decrypt.
    package static func unreadableReason(_ name: String) -> String {
        "this gateway cannot decrypt the target \(name): it needs the target key, or the URL again"
    }

    /// Why a gateway cannot send to a name that it does not know.
    package static func missingReason(_ name: String, kind: Sink.Kind) -> String {
        kind.hasSecretURL
            ? "there is no target \(name): run `daybook target create \(name) --kind \(kind.slug)`"
            : "this gateway has no --sink-secrets"
    }
}
