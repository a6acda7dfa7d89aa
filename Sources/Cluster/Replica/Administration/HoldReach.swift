import Ledger
import PeerWire
import Records

/// Whose holds the author of a request may list, add or release. A hold belongs to the application
/// of its event or scope. One without such an application needs the reach `all`.
struct HoldReach {
    private let authority: Authority?
    private let action: String
    private let directory: Directory

    /// An empty `application` is the author's own.
    init(of author: TokenID, as application: String = "", to action: String, _ directory: Directory)
    {
        authority = directory.authority(of: author, application: application)
        self.action = action
        self.directory = directory
    }

    var coversAll: Bool { covers(nil) }

    func covers(_ owner: String?) -> Bool {
        authority.map { directory.reaches($0, ("holds", action), of: owner) } ?? false
    }
}

extension ReplicatedLog {
    /// For a command that adds or releases a hold.
    func holdReach(of request: CommandRequest) -> HoldReach {
        let author = request.command.author
        return HoldReach(
            of: author, as: request.application,
            to: request.command.change.permission(of: author)?.action ?? "", ledger.directory)
    }
}
