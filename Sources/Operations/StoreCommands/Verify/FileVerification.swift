import Bytes
import CommandLine
import ExportVerification
import Linux
import Records
import Transparency

/// `daybook verify FILE` for an export, a receipt or the proof of one event.
enum FileVerification {
    /// nil if the path is no such file: a directory, a pipe or the tar of a backup.
    static func run(_ path: String, _ arguments: Arguments) throws -> ExitCode? {
        guard let file = try? RegularFile(path) else { return nil }
        do {
            let start: [UInt8] = try file.start(byteCount: EventProof.byteLimit + 1)
            if EventProof.begins(start) {
                try VerifyFlags.refusePeriod(arguments)
                try VerifyFlags.refuseCheckpoint(arguments)
                write(try EventProof.verify(start, keys: try VerifyFlags.keys(arguments)))
                return .done
            }
            guard arguments.value("key") != nil || TarReader.begins(start),
                !BackupTar.isBackup(path)
            else { return nil }
            return try verifyExport(file, path, arguments)
        } catch let error as ProofError {
            write(["\(path) proves nothing: \(error.reason)"])
            return .refused
        }
    }

    private static func verifyExport(
        _ file: RegularFile, _ path: String, _ arguments: Arguments
    ) throws -> ExitCode {
        try VerifyFlags.refuseCheckpoint(arguments)
        let keys: TrustedKeys = try VerifyFlags.keys(arguments)
        let since: Timestamp? = try VerifyFlags.time("recorded-since", arguments)
        let until: Timestamp? = try VerifyFlags.time("recorded-until", arguments)
        let erasures = OutputSpool()
        let verdict: Verdict = try ExportVerifier.verify(file.read, keys: keys) {
            erasures.append(Printable.text($0) + "\n")
        }
        guard verdict.period.covers(since: since, until: until) else {
            write(["\(path) does not cover that period: it covers \(verdict.period.text)"])
            return .refused
        }
        try erasures.finish()
        write(StandardStream.output.isTerminal ? verdict.plainLines : verdict.lines)
        try erasures.copyToStandardOutput()
        guard arguments.isSet("strict"), !verdict.isAllProven else { return .done }
        write(["\(path) fails --strict: not all of it is proven"])
        return .refused
    }

    private static func write(_ lines: [String]) {
        StandardStream.output.write(lines.map { Printable.text($0) + "\n" }.joined())
    }
}

/// A file that can be read more than once.
private final class RegularFile {
    private var input: InputFile

    init?(_ path: String) throws(SystemError) {
        let input = try InputFile(path)
        guard input.size != nil else { return nil }
        self.input = input
    }

    /// The first bytes. The next read begins with them again.
    func start(byteCount: Int) throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < byteCount, try read(&bytes, byteCount - bytes.count) {}
        try input.rewind()
        return bytes
    }

    func read(_ bytes: inout [UInt8], _ limit: Int) throws(ProofError) -> Bool {
        do { return try input.read(into: &bytes, limit: limit) } catch {
            throw ProofError("it cannot be read: \(error)")
        }
    }
}
