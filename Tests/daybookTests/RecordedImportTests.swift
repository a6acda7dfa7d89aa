import Bytes
import Crypto
import EventFiles
import ImportSuggestions
import Testing

@testable import ClientCommands
@testable import CommandLine

/// Compares imports with those of release 0.4.0, as `support/record_imports.py` has recorded them.
struct RecordedImportTests {
    private struct Recording {
        /// The name of a log, then its flags.
        let words: [String]
        var lines: [String] = []

        var path: String { "\(RecordedImportTests.folder)/logs/\(words[0])" }

        func arguments() throws -> Arguments {
            try Arguments(Array(words.dropFirst()), flags: ImportFlags.all) { _ in nil }
        }
    }

    private static let folder: String =
        #filePath.split(separator: "/", omittingEmptySubsequences: false).dropLast(2)
        .joined(separator: "/") + "/Recorded/imports"

    /// A difference would make a repeated import add revisions: fix the code, never the recording.
    @Test func `the same file and flags give the same events`() throws {
        for recording in try recordings("events.txt") {
            var reader = try LocalImport(recording.path, try recording.arguments())
            var digests: [String] = []
            do {
                _ = try reader.dateOrder()
                while let event = try reader.next() {
                    guard case .event(let json) = event.content else { continue }
                    digests.append(Hex.encode(Array(SHA256().hash(json).prefix(8))))
                }
            } catch is UnreadableFile {
                // The other test compares the message.
            }
            #expect(digests == recording.lines, "\(recording.words)")
        }
    }

    /// Advice may change on purpose. Edit the recording then.
    @Test func `the same file and flags get the same suggestion and warnings`() throws {
        for recording in try recordings("advice.txt") {
            let lines = try advice(recording).map { Printable.text($0) }
            #expect(lines == recording.lines, "\(recording.words)")
        }
    }

    private func advice(_ recording: Recording) throws -> [String] {
        var options = try ImportFlags.options(try recording.arguments())
        options.path = recording.path
        var file = EventFile(options, advisor: .suggestingFlags)
        file.append(try TextFile.contents(of: recording.path, limit: 1 << 20))
        file.end()
        do {
            while try file.next() != nil {}
            return file.warnings.map { "warning: \($0)" }
                + (file.objection.map { ["refused: \($0)"] } ?? [])
        } catch let error as UnreadableFile {
            return error.doubts.map { "note: \($0)" }
                + [CommandFailure.unreadable(error, recording.words[0]).description]
        }
    }

    /// A line of `>` and words between tabs begins each recording.
    private func recordings(_ name: String) throws -> [Recording] {
        var found: [Recording] = []
        let text = try TextFile.read("\(Self.folder)/\(name)", limit: 1 << 20)
        for line in text.split(ascii: "\n") {
            if line.hasPrefix(">\t") {
                found.append(Recording(words: Array(line.split(ascii: "\t").dropFirst())))
            } else {
                found[found.count - 1].lines.append(line)
            }
        }
        try #require(found.contains { !$0.lines.isEmpty })
        return found
    }
}
