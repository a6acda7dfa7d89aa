package import Crypto
package import Diagnosis
package import Linux

/// The settings that only the gateway of `daybook serve` has.
package struct HostConfiguration: Sendable {
    /// Whether the node has a port for other hosts.
    package var isMember: Bool = false
    /// The file of this host's administrator token.
    package var tokenPath: String = ""
    /// The `ca.pem` that clients are given.
    package var authorityPath: String = ""
    package var setup: HostSetup = .init()
    /// Reads the key of the hosts' reports, which changes with the authority for peers.
    package var reportKey: @Sendable () -> SecretKey? = { nil }
    /// Set with `--cluster-hosts`.
    package var enrolment: Locked<EnrolmentStatus>?
    /// Returns the problems of this host's set-up, for a status that has the members.
    package var setupFindings: @Sendable (ClusterView) -> [Finding] = { _ in [] }
    /// Is told the address at which the gateway listens from now on.
    package var onListen: @Sendable (String) -> Void = { _ in }

    package init() {}
}
