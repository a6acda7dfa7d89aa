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

    /// The file is read once, because the change of user concerns all threads.
    private static let stored: String? =
        SystemUser.isRoot
        ? try? SystemUser(user)?.impersonate { try? read(path)?.text }
        : Installation.local.isContainer
            && (try? SmallFile.owner(of: path)) == SystemUser.effectiveID
            ? try? read(path)?.text : nil

    /// nil if the token does not apply to a command with these arguments, or is missing.
    static func text(for arguments: Arguments) -> String? {
        // An empty variable is usually a script's mistake, which must not gain an administrator's rights.
        let variables = ["DAYBOOK_TOKEN", "DAYBOOK_TOKEN_FILE", "DAYBOOK_AS", "DAYBOOK_TO"]
        guard variables.allSatisfy({ Environment.value($0) == nil }),
            ["token-file", "as", "to"].allSatisfy({ arguments.value($0) == nil }),
            LocalServer.isPackaged
        else { return nil }
        return stored
    }

    /// nil if the file is missing or holds no token.
    package static func read(_ path: String) throws -> TokenText? {
        guard SmallFile.exists(path), let file = try RegularFile.open(path) else { return nil }
        let word = Array(try file.read(0..<256).prefix { $0 > 0x20 })
        return TokenText(parsing: word.span)
    }
}
