import Bytes
import ClientCommands
import CommandLine
import Linux
import Records
import StoreCommands

/// The administrator's token in the data directory of `serve`. A host that has joined makes its own.
struct HostToken {
    let root: String

    var path: String { "\(root)/\(StoredFile.tokenName)" }
    private var pendingPath: String { path + ".new" }

    var resetAdvice: String {
        "Get a new token with `daybook token reset --data \(ShellWord.quoted(root))`"
    }

    /// Returns the token to commit. It is stored first, so that a repeated attempt leaves no token
    /// without an owner.
    func prepare() throws -> TokenText {
        if let token = try ServerToken.read(pendingPath) { return token }
        let token = TokenResetCommand.makeToken()
        try SmallFile.writeDurably(pendingPath, Array("\(token.text)\n".utf8))
        return token
    }

    /// Call it once the log has the token of `prepare`.
    func install() throws { try Links.rename(pendingPath, to: path) }

    /// Adds the remedy to a refusal of this token.
    func advising<Value>(_ request: () throws -> Value) throws -> Value {
        do { return try request() } catch let failure as CommandFailure
            where failure.code == .refused
        {
            throw CommandFailure(.refused, "\(path): \(failure). \(resetAdvice)")
        }
    }
}
