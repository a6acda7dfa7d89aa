package import Linux

/// How the process ends (docs/reference/errors.md).
package enum ExitCode: Int32, Sendable {
    case done = 0
    /// The service refused, or some events are not recorded.
    case refused = 1
    case usage = 2
    /// Nobody answers, or no majority of the cluster does.
    case notReady = 3
    /// A file or the terminal failed here.
    case local = 4
    /// This host runs other units. systemd calls the code CONFIG, and the units do not restart on it.
    case wrongUnit = 78
}

/// Why a command cannot go on.
package struct CommandFailure: Error, Equatable, CustomStringConvertible {
    package let code: ExitCode
    package let description: String
    package var isNotFound: Bool { slug == "not-found" }
    package var isDenied: Bool { slug == "permission-denied" }
    /// The status of the service's refusal; empty for other failures.
    package var slug: String = ""

    package init(_ code: ExitCode, _ description: String) {
        self.code = code
        self.description = description
    }

    package static func local(_ error: SystemError) -> CommandFailure {
        CommandFailure(.local, "\(error)")
    }
}
