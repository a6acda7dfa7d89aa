import Bytes
import Linux
import Records
import Server

/// The lines that `serve` prints when it is ready: its URL, and how the administrator logs in.
final class ServeGreeting: Sendable {
    private enum State { case checking, valid, invalid, printed }

    /// How long the greeting waits for the token's check. A later failure gets its own line.
    private static let waitMilliseconds: Int32 = 1_000
    private static let pollMilliseconds: Int32 = 5

    private let directory: String
    private let tokenPath: String
    private let makesToken: Bool
    /// A file that the server may not read counts as valid.
    private let state: Locked<State> = .init(.valid)

    /// `makesToken`: the server is about to write the file if it is missing.
    init(directory: String, makesToken: Bool) {
        (self.directory, self.makesToken) = (directory, makesToken)
        tokenPath = directory + "/admin-token"
    }

    /// The check for the node to run; nil if the file has no token.
    func makeTokenCheck() -> TokenCheck? {
        guard let bytes = try? RegularFile.open(tokenPath)?.read(0..<1_024) else { return nil }
        let word = bytes.filter { $0 > 0x20 }
        guard let token = TokenText(parsing: word.span) else {
            state.withLock { $0 = .invalid }
            return nil
        }
        state.withLock { $0 = .checking }
        return TokenCheck(token) { [self] isValid in
            guard replaceState(with: isValid ? .valid : .invalid) == .printed, !isValid else {
                return
            }
            _ = StandardStream.error.offer("daybook: \(remedy)")
        }
    }

    func print(url: String) {
        for _ in 0..<(Self.waitMilliseconds / Self.pollMilliseconds) {
            guard state.withLock({ $0 == .checking }) else { break }
            Thread.sleep(milliseconds: Self.pollMilliseconds)
        }
        let hasToken =
            replaceState(with: .printed) != .invalid && (makesToken || SmallFile.exists(tokenPath))
        guard StandardStream.error.isTerminal else {
            return ServerLog.announce(
                "daybook serves \(url), with a console at /console/; "
                    + (hasToken ? "administrator's token: \(tokenPath)\n" : remedy))
        }
        let login = """
            To log in as the administrator, paste the token from the file \(tokenPath)

            For commands in another terminal, first run:
              export DAYBOOK_TO=\(ShellWord.quoted(url)) DAYBOOK_TOKEN_FILE=\(ShellWord.quoted(tokenPath))

            """
        ServerLog.announce(
            "Daybook is running. Open \(url)/console/ in a browser.\n" + (hasToken ? login : remedy)
                + "\nCtrl-C stops the server. Its data is kept.\n")
    }

    private func replaceState(with new: State) -> State {
        state.withLock { state in
            let old = state
            state = new
            return old
        }
    }

    /// Not a warning: the administrator may have moved or revoked the token on purpose.
    private var remedy: String {
        "\(tokenPath) \(SmallFile.exists(tokenPath) ? "has no valid token" : "is missing"). "
            + "If you need a new one, run `daybook token reset --data \(ShellWord.quoted(directory))`\n"
    }
}
