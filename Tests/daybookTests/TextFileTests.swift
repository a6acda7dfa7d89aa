import Glibc
import Linux
import Testing

@testable import ClientCommands
@testable import CommandLine

/// Files with secrets and rules, as programs save them.
struct TextFileTests {
    private func with<Result>(
        _ bytes: [UInt8], _ body: (String) throws -> Result
    ) throws -> Result {
        let path = "/tmp/daybook-text-\(Process.identifier)-\(UInt64.random(in: 0...UInt64.max))"
        defer { _ = unsafe unlink(path) }
        try SmallFile.writeDurably(path, bytes)
        return try body(path)
    }

    private func utf16(_ text: String, isBigEndian: Bool) -> [UInt8] {
        ("\u{FEFF}" + text).utf16.flatMap { unit in
            let bytes = [UInt8(unit & 0xFF), UInt8(unit >> 8)]
            return isBigEndian ? bytes.reversed() : bytes
        }
    }

    @Test func `a mark is no part of a password, nor is the end of its line`() throws {
        let password = "ein langes Paßwort"
        for lineEnd in ["", "\n", "\r\n", "\r", "\nanother line"] {
            let text = password + lineEnd
            for bytes in [
                Array(text.utf8), Array(("\u{FEFF}" + text).utf8),
                utf16(text, isBigEndian: false), utf16(text, isBigEndian: true),
            ] {
                #expect(try with(bytes, UserCommand.password) == password)
            }
        }
    }

    @Test func `what is not UTF-8 in a password file is refused by the file's name`() throws {
        // The inputs are Windows-1252, and UTF-16 without a byte order mark.
        for bytes in [
            Array("ein langes Pa".utf8) + [0xDF] + Array("wort\n".utf8),
            Array(utf16("password", isBigEndian: false).dropFirst(2)),
        ] {
            _ = try with(bytes) { path in
                #expect(
                    throws: CommandFailure(
                        .local, "\(path) is not UTF-8 text in line 1: save it as UTF-8")
                ) { try UserCommand.password(path) }
            }
        }
    }

    @Test func `a token file may have a mark and any end of line`() throws {
        let flags = Flag.connection
        for lineEnd in ["\n", "\r\n", "\r"] {
            let text = "dbk_app_1_x" + lineEnd
            for bytes in [
                Array(text.utf8), Array(("\u{FEFF}" + text).utf8),
                utf16(text, isBigEndian: false),
            ] {
                let token = try with(bytes) { path in
                    try TokenSource.read(
                        Arguments(["--token-file", path], flags: flags) { _ in nil })
                }
                #expect(token == "dbk_app_1_x")
            }
        }
    }
}
