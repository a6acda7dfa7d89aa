import CommandLine
import Linux
import Records

/// Holds back any amount of output until it is known to be true.
final class OutputSpool {
    /// Bytes that stay in memory. More go into a temporary file without a name.
    private static let memoryBytes: Int = 1_024 * 1_024

    private final class File {
        var output: OutputFile
        var input: InputFile

        init() throws(SystemError) {
            let directory: String = Environment.value("TMPDIR") ?? "/var/tmp"
            let path: String = "\(directory)/.daybook-output-\(Identifier.random())"
            let output = try OutputFile(creating: path)
            defer { try? SmallFile.removeDurably(path) }
            let input = try InputFile(path)
            self.output = output
            self.input = input
        }
    }

    private var held: [UInt8] = []
    private var file: File?
    private var failure: SystemError?

    func append(_ text: String) {
        guard failure == nil else { return }
        held += text.utf8
        guard held.count >= Self.memoryBytes else { return }
        do throws(SystemError) {
            if file == nil { file = try File() }
            try file?.output.write(held, 0..<held.count)
            held.removeAll(keepingCapacity: true)
        } catch { failure = error }
    }

    /// Throws if some of the output could not be kept.
    func finish() throws(SystemError) {
        if let failure { throw failure }
    }

    func copyToStandardOutput() throws(SystemError) {
        var piece: [UInt8] = []
        while let file, try file.input.read(into: &piece, limit: Self.memoryBytes) {
            StandardStream.output.write(piece)
            piece.removeAll(keepingCapacity: true)
        }
        StandardStream.output.write(held)
    }
}
