import HTTPWire
import Testing

struct ClientAddressTests {
    @Test(arguments: [
        ("10.0.0.1", "10.0.0.1"), ("::FFFF:10.0.0.1", "10.0.0.1"), ("::ffff:a00:1", "10.0.0.1"),
        ("::", "::"), ("0:0:0:0:0:0:0:1", "::1"), ("2001:0DB8:0:0:1:0:0:1", "2001:db8::1:0:0:1"),
        ("1:2:3:4:5:6:7::", "1:2:3:4:5:6:7:0"), ("64:ff9b::10.0.0.1", "64:ff9b::a00:1"),
        (
            "ffff:ffff:ffff:ffff:ffff:ffff:255.255.255.255",
            "ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff"
        ),
    ])
    func `an address has one spelling`(_ text: String, _ printed: String) {
        #expect(ClientAddress(text.utf8)?.description == printed)
    }

    @Test(arguments: [
        "", "10.1", "010.0.0.1", "0x7f.0.0.1", "256.0.0.1", " 10.0.0.1", "10.0.0.1\0x",
        "10.0.0.1:80",
        "[::1]", "fe80::1%eth0", "1::2::3", "12345::", "1.2.3.4::", "1:2:3:4:5:6:7", "localhost",
    ])
    func `anything else is no address`(_ text: String) {
        #expect(ClientAddress(text.utf8) == nil)
    }
}
