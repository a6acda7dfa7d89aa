import Testing

@testable import daybook

struct SetupTests {
    @Test func `hosts are names and addresses in the order of their nodes`() throws {
        #expect(
            try SetupHosts(" DB1.example.com, 10.0.0.2,fd00::3 ,").names == [
                "db1.example.com", "10.0.0.2", "fd00::3",
            ])
        #expect(SetupHosts.endpoint("fd00::3", port: 7401) == "[fd00::3]:7401")
    }

    @Test(arguments: [
        ("", "--hosts names no host"), ("a.example", "one host needs no cluster"),
        ("a.example,b.example", "two hosts are no safer"),
        ("a,b,A", "a is named twice"), ("a,b,-c", "\"-c\" is no host name"),
        ("a,b,10.0.0.256", "\"10.0.0.256\" is no host name"), ("a,b,10.0.1", "\"10.0.1\" is no"),
        ("a,b,c:7401", "c:7401 has a port"), ("a,b,c d", "\"c d\" is no host name"),
        ("a,b,c..d", "\"c..d\" is no host name"), ("a,b,[::1]:7401", "[::1]:7401 has a port"),
        ((0..<16).map { "h\($0)" }.joined(separator: ","), "16 hosts are too many"),
    ]) func `hosts that cannot be are refused`(_ text: String, _ reason: String) {
        let error = #expect(throws: UsageError.self) { try SetupHosts(text) }
        #expect(error?.description.hasPrefix(reason) == true, "\(error?.description ?? "")")
    }

    @Test func `an archive has a header of 512 bytes for each file, and two empty blocks`() {
        var archive = TarArchive(time: 8)
        archive.append("a", Array("hello".utf8))
        archive.append("b", [])
        let bytes = archive.bytes
        #expect(bytes.count == 5 * 512)
        #expect(bytes[100..<107].elementsEqual("0000640".utf8))
        #expect(bytes[124..<135].elementsEqual("00000000005".utf8))
        #expect(bytes[257..<265].elementsEqual("ustar\u{0}00".utf8))
        #expect(bytes[512..<517].elementsEqual("hello".utf8))
        let sum = bytes[0..<512].enumerated().reduce(0) {
            $0 + ((148..<156).contains($1.offset) ? 32 : Int($1.element))
        }
        #expect(Int(String(decoding: bytes[148..<154], as: UTF8.self), radix: 8) == sum)
    }
}
