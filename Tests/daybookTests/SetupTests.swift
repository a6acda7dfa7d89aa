import Testing

@testable import CommandLine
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
        ("a,b,A", "a is named twice"), ("a,b,-c", "\"-c\" is not a valid host"),
        ("a,b,10.0.0.256", "\"10.0.0.256\" is not a valid host"),
        ("a,b,10.0.1", "\"10.0.1\" is not"),
        ("a,b,c:7401", "c:7401 has a port"), ("a,b,c d", "\"c d\" is not a valid host"),
        ("a,b,c..d", "\"c..d\" is not a valid host"), ("a,b,[::1]:7401", "[::1]:7401 has a port"),
        ((0..<16).map { "h\($0)" }.joined(separator: ","), "16 hosts are too many"),
    ]) func `hosts that cannot be are refused`(_ text: String, _ reason: String) {
        let error = #expect(throws: UsageError.self) { try SetupHosts(text) }
        #expect(error?.description.hasPrefix(reason) == true, "\(error?.description ?? "")")
    }

    @Test func `only root and its group may read the files of a host's archive`() {
        var archive = HostArchive()
        archive.append("a", Array("hello".utf8))
        let bytes: [UInt8] = archive.bytes
        #expect(bytes.count == 4 * 512)
        #expect(bytes[100..<107].elementsEqual("0000640".utf8))
        #expect(bytes[265..<270].elementsEqual("root\u{0}".utf8))
    }
}
