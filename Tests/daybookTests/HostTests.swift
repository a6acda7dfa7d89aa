import Bytes
import CommandLine
import Gateway
import Linux
import Records
import Testing

@testable import daybook

struct InvitationLineTests {
    @Test func `the first version's line is read`() throws {
        let text =
            "daybook-invitation:db2:AQIAAAADAAAAAAAAAAQAAAAAAAAAAAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBka"
            + "GxwdHh8gISIjJCUmJygpKissLS4vMDEyMzQ1Njc4OTo7PD0-PwgAAABkYjE6NzQwMN7GQkE"
        let line = InvitationLine(
            host: "db2", node: NodeID(2), cluster: Identifier(high: 3, low: 4),
            secret: Array(0..<32), pin: Array(32..<64), gateway: "db1:7400")
        #expect(try InvitationLine(parsing: Array(text.utf8)) == line)
        #expect(throws: InvitationLine.Defect.newer) {
            try InvitationLine(parsing: Array(InvitationLine.text(host: "db2", payload: [2]).utf8))
        }
    }

    @Test(arguments: 0..<6 as Range<UInt64>)
    func `a line reads back, and no cut or changed one does`(seed: UInt64) throws {
        var random = RandomSource(seed: seed)
        let bytes = (0..<64).map { _ in UInt8(truncatingIfNeeded: random.next()) }
        let host = ["db2.example.com", "10.0.0.2", "fd00::2"][Int(seed % 3)]
        let line = InvitationLine(
            host: host, node: NodeID(1 + random.below(UInt32.max)),
            cluster: Identifier(high: random.next(), low: random.next()),
            secret: Array(bytes[..<32]), pin: Array(bytes[32...]), gateway: "[fd00::1]:7400")
        let text = Array(line.text.utf8)
        #expect(try InvitationLine(parsing: text) == line)
        for index in text.indices {
            var changed = text
            changed[index] ^= 1 + random.below(UInt8.max)
            let noise = [1] + (0..<index).map { _ in UInt8(truncatingIfNeeded: random.next()) }
            let checksummed = Array(InvitationLine.text(host: host, payload: noise).utf8)
            for bad in [changed, Array(text[..<index]), checksummed] {
                #expect((try? InvitationLine(parsing: bad)) == nil)
            }
        }
    }
}

struct JoinArchiveTests {
    private func tar(_ members: [String: String]) -> [UInt8] {
        var archive = HostArchive()
        for name in JoinArchive.storeFiles { archive.append(name, [1]) }
        for (name, text) in members { archive.append(name, Array(text.utf8)) }
        return archive.bytes
    }

    @Test(arguments: [
        ("../passwd", ""), ("/etc/passwd", ""), ("node/identity", ""), ("genesis", "twice"),
        ("settings/data", "/"), ("settings/LD_PRELOAD", "a"), ("settings/sink-secrets/../a", ""),
        ("settings/sink-secrets/..", ""), ("settings/smtp-ca/a", ""),
        ("settings/heartbeat", "a\nPATH=/tmp"), ("settings/heartbeat", "a'"),
    ])
    func `an archive chooses no path and no variable`(name: String, text: String) {
        #expect(throws: CommandFailure.self) { try JoinArchive(tar([name: text])) }
    }

    @Test func `the threat model lists all that an invitation yields`() throws {
        let root = SmallFile.parent(of: SmallFile.parent(of: SmallFile.parent(of: #filePath)))
        let page = try SmallFile.read("\(root)/docs/internals/threat-model.md", limit: 100_000)
        let rows = String(decoding: page, as: UTF8.self).split(separator: "\n")
            .drop { !$0.hasPrefix("| an invitation yields |") }.prefix { $0.hasPrefix("|") }
        // Every second piece of a row stands between backticks.
        let listed: [String] = rows.flatMap { row in
            row.split(separator: "`").enumerated().filter { $0.offset % 2 == 1 }
                .map { String($0.element) }
        }
        let flags: [String] = JoinArchive.groups.joined().map { "--\($0.name)" }
        #expect(listed.sorted() == (JoinArchive.storeFiles + flags).sorted())
    }

    @Test func `a cut archive is refused, and a changed one has no other names`() throws {
        let whole = tar(["settings/heartbeat": "a"])
        let names = try JoinArchive(whole).members.keys.sorted()
        var random = RandomSource(seed: 1)
        for _ in 0..<100 {
            let index = random.below(whole.count)
            #expect((try? JoinArchive(Array(whole[..<index]))) == nil)
            var changed = whole
            changed[index] ^= 1 + random.below(UInt8.max)
            #expect((try? JoinArchive(changed))?.members.keys.sorted() ?? names == names)
        }
    }

    @Test func `a host's own mail server stays, and gets no password of the inviter's`() throws {
        let folder = "/tmp/daybook-join-\(Identifier.random())"
        try SmallFile.createDirectory(folder)
        defer { try? Links.removeTree(folder) }
        let (path, own) = (folder + "/serve.conf", Array("DAYBOOK_SMTP_SERVER=\"smtp://own\"".utf8))
        try SmallFile.writeDurably(path, own)
        let archive = try JoinArchive(
            tar([
                "settings/smtp-login-file": "user\npassword", "settings/sink-ca": "/etc/shadow",
                "settings/console-url": "https://a/#b",
            ]))
        var settings = try ServiceSettings(path: path)
        #expect(try archive.share(into: &settings) == ["DAYBOOK_SMTP_LOGIN_FILE"])
        try settings.save(by: "host join")
        let saved = try SmallFile.read(path, limit: 4_096)
        #expect(saved.starts(with: own))
        #expect(
            ServiceSettings.variables(in: saved) == [
                "DAYBOOK_SMTP_SERVER": "smtp://own", "DAYBOOK_CONSOLE_URL": "https://a/#b",
                "DAYBOOK_SINK_CA": folder + "/from-cluster/sink-ca",
            ])
    }
}
