import CommandLine
import Linux
import Records

/// The flags of `daybook run`. A bad flag is an error. A bad variable must not keep a job from
/// running: it gives a warning, and the default.
struct RunOptions: Sendable {
    /// The default wait for the gateway after the job.
    static let standardWaitSeconds: UInt64 = 2
    /// The default wait after the job once one of several addresses has responded. It covers a silent host, a
    /// gateway's 3 s to notice that it is cut off, and several rounds of an election.
    static let failoverWaitSeconds: UInt64 = 10
    static let standardFlushSeconds: UInt64 = 10
    static let longestWaitSeconds: UInt64 = 86_400
    /// Runs in the spool without `--spool-limit`. Beyond it the oldest ended ones are dropped.
    static let standardSpoolLimit: UInt64 = 10_000
    /// The largest `--spool-limit`.
    static let largestSpoolLimit: UInt64 = 1_000_000

    private(set) var script: String?
    private(set) var file: String = JobRun.writer
    private(set) var host: String = "localhost"
    private(set) var application: String?
    private(set) var waitSeconds: UInt64?
    private(set) var spoolLimit: Int = .init(standardSpoolLimit)
    private(set) var goodExitCodes: [Int32] = []
    private(set) var warnings: [String]
    let keepsOutput: Bool
    let usesStandardSpool: Bool
    private let spoolPath: String?

    init(
        _ arguments: Arguments, environment: (String) -> String? = Environment.value
    ) throws(UsageError) {
        warnings = arguments.problems
        // A variable that cannot be understood was probably set to keep secrets out.
        keepsOutput =
            arguments.value("no-output").map { $0 == "false" }
            ?? (environment("DAYBOOK_NO_OUTPUT") ?? "").isEmpty
        let standard = Spool.standardPath(isRoot: SystemUser.isRoot, environment: environment)
        spoolPath = arguments.value("spool") ?? standard
        usesStandardSpool = spoolPath == standard
        if spoolPath == "" { throw UsageError("--spool is empty") }
        script = try name("script", limit: Limits.longStringBytes, arguments)
        file = try name("file", limit: Limits.longStringBytes, arguments) ?? file
        let ownHost: String = ThisHost.name
        host =
            try name("host", limit: Limits.shortStringBytes, arguments)
            ?? (ownHost.isEmpty ? host : ownHost)
        application = try name("application", limit: Limits.applicationBytes, arguments)
        do throws(UsageError) {
            waitSeconds = try arguments.seconds(
                "wait", in: 0...Self.longestWaitSeconds, allowsNumber: true)
        } catch {
            try reject("wait", error, arguments)
        }
        spoolLimit =
            try number("spool-limit", in: 1...Self.largestSpoolLimit, arguments).map { Int($0) }
            ?? spoolLimit
        for text in arguments.all("ok-exit-code") {
            guard let code = UInt8(text) else {
                throw UsageError("--ok-exit-code takes a number from 0 to 255, not \"\(text)\"")
            }
            goodExitCodes.append(Int32(code))
        }
    }

    func spoolDirectory() throws(CommandFailure) -> String {
        guard let spoolPath else {
            throw CommandFailure(.local, "HOME is not set to an absolute path: give --spool DIR")
        }
        return spoolPath
    }

    private mutating func name(
        _ flag: String, limit: Int, _ arguments: Arguments
    ) throws(UsageError) -> String? {
        guard let text = arguments.value(flag) else { return nil }
        if (1...limit).contains(text.utf8.count) { return text }
        try reject(
            flag, UsageError("--\(flag) takes 1 to \(limit) bytes, not \(text.utf8.count)"),
            arguments)
        return nil
    }

    private mutating func number(
        _ flag: String, in range: ClosedRange<UInt64>, _ arguments: Arguments
    ) throws(UsageError) -> UInt64? {
        do throws(UsageError) { return try arguments.number(flag, in: range) } catch {
            try reject(flag, error, arguments)
            return nil
        }
    }

    private mutating func reject(
        _ flag: String, _ error: UsageError, _ arguments: Arguments
    ) throws(UsageError) {
        guard case .variable(let variable)? = arguments.origins[flag] else { throw error }
        warnings.append("\(variable) is ignored: \(error)")
    }
}
