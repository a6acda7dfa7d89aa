import Diagnosis
import Linux
package import Records

// Invariants:
// - it stands in only where nobody has tried to name a token, a login or an address
// - it goes only to an address that the running service has published
// - it is read as the service's user, so that user's links lead root nowhere

/// The administrator's token of this host's packaged service or container, for the commands of root,
/// and in a container also of the token's owner.
package enum ServerToken {
    package static let user: String = "daybook"
    package static let fileName: String = "admin-token"
    package static let path: String = "\(Installation.serve.dataDirectory)/\(fileName)"

    /// nil if it cannot be read. The file is read once, because the change of user concerns all threads.
    static let text: String? =
        SystemUser.isRoot
        ? try? SystemUser(user)?.impersonate { try? read(path)?.text } : try? read(path)?.text

    /// Whether the token is there, and stands in for a command with these arguments. Does not read it.
    static func applies(to arguments: Arguments) -> Bool {
        // An empty variable is usually a script's mistake, which must not gain an administrator's rights.
        let variables = ["DAYBOOK_TOKEN", "DAYBOOK_TOKEN_FILE", "DAYBOOK_AS", "DAYBOOK_TO"]
        guard variables.allSatisfy({ Environment.value($0) == nil }),
            ["token-file", "as", "to"].allSatisfy({ arguments.value($0) == nil }),
            LocalServer.isPackaged, let owner = try? SmallFile.owner(of: path)
        else { return false }
        return SystemUser.isRoot
            || Installation.local.isContainer && owner == SystemUser.effectiveID
    }

    /// nil if the file is missing or holds no token.
    package static func read(_ path: String) throws -> TokenText? {
        guard SmallFile.exists(path), let file = try RegularFile.open(path) else { return nil }
        let word = Array(try file.read(0..<256).prefix { $0 > 0x20 })
        return TokenText(parsing: word.span)
    }
}
