import Glibc
import Linux
import Records
import Testing
import Times

@testable import Server

@Suite struct ZoneDatabaseTests {
    /// A file of the tz database for a zone with one rule.
    private static func file(_ rule: String) -> [UInt8] {
        let counts: [UInt8] = [0, 0, 0, 0, 1, 4]
        let header =
            Array("TZif2".utf8) + [UInt8](repeating: 0, count: 15)
            + counts.flatMap { [0, 0, 0, $0] }
        let block = header + [0, 0, 0x0E, 0x10, 0, 0] + Array("CET\0".utf8)
        return block + block + Array("\n\(rule)\n".utf8)
    }

    @Test func `zones have the names of their files`() throws {
        let path = "/tmp/daybook-zones-\(Process.identifier)-\(UInt64.random(in: 0...(.max)))"
        defer { _ = unsafe system("rm -rf '\(path)'") }
        let vienna = Self.file("CET-1CEST,M3.5.0,M10.5.0/3")
        let files: [(String, [UInt8])] = [
            ("Europe/Vienna", vienna), ("America/Argentina/Salta", Self.file("<-03>3")),
            ("posix/Europe/Vienna", vienna), ("localtime", vienna),
            ("zone.tab", Array("AT +4813+01620 Europe/Vienna".utf8)),
            ("Europe/Damaged", Self.file("CET-99")), ("Europe/Short", Array("TZif2".utf8)),
        ]
        for (name, bytes) in files {
            try SmallFile.createDirectory(SmallFile.parent(of: "\(path)/\(name)"))
            try SmallFile.writeDurably("\(path)/\(name)", bytes)
        }
        try #require(unsafe symlink("Europe/Vienna", "\(path)/Vienna") == 0)
        let (zones, damaged) = try ZoneDatabase.read(path)
        let known = ["Europe/Vienna", "America/Argentina/Salta", "Vienna", "UTC"]
        #expect(known.allSatisfy(zones.contains) && zones.count == known.count)
        #expect(damaged.sorted() == ["Europe/Damaged", "Europe/Short"])
        #expect(throws: SystemError.self) { try ZoneDatabase.read(path + "/none") }
    }
}
