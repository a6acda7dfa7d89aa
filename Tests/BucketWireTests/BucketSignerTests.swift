import BucketWire
import Bytes
import Crypto
import Records
import Testing

/// The expected signatures are those of botocore 1.45's `S3SigV4Auth` for the same requests.
struct BucketSignerTests {
    private static let credentials: [String: String] = [
        "AWS_ACCESS_KEY_ID": "test-key", "AWS_SECRET_ACCESS_KEY": "test/secret+1",
    ]

    private func sign(
        _ request: BucketRequest, _ settings: [String: String]
    ) throws -> (url: String, signature: String) {
        let variables = Self.credentials.merging(settings) { $1 }
        let address = try BucketAddress("s3://audit/site/") { variables[$0] }
        let signer = try BucketSigner { variables[$0] }
        let now = Timestamp(microseconds: 1_800_000_000_000_000)
        let (target, headers) = signer.sign(request, to: address, now: now)
        return (address.authority + target, String(headers.joined().suffix(64)))
    }

    @Test func `a download from Amazon is signed`() throws {
        let signed = try sign(BucketRequest("GET", key: "a"), ["AWS_REGION": "eu-west-1"])
        #expect(signed.url == "audit.s3.eu-west-1.amazonaws.com/site/a")
        #expect(
            signed.signature == "cabe97d26164e58c564c9718dcf9d3756d2c5ae261fe033c316680f5aac547bf")
    }

    @Test func `an upload with reserved characters in its key is signed`() throws {
        var request = BucketRequest("PUT", key: "a b/ü=+%~*.x")
        request.body = Array("hello".utf8)
        let digest = Base64.encode(try #require(MD5.hash(request.body)))
        request.headers = ["content-md5": digest, "if-none-match": "*"]
        let signed = try sign(request, ["AWS_ENDPOINT_URL": "http://127.0.0.1:9000"])
        #expect(digest == "XUFAKrxLKna5cZ2REBfFkg==")
        #expect(signed.url == "127.0.0.1:9000/audit/site/a%20b/%C3%BC%3D%2B%25~%2A.x")
        #expect(
            signed.signature == "2721882c3045a52978c0d7346c4cdb6e9a39d035f0883c31a2807247d4cceb0b")
    }

    @Test func `a later page of a listing is signed`() throws {
        let query = [
            "prefix": "site/a/", "start-after": "site/a/b", "list-type": "2",
            "continuation-token": "1/+= x",
        ]
        let signed = try sign(
            BucketRequest("GET", query: query), ["AWS_ENDPOINT_URL": "http://[::1]:9000/"])
        #expect(signed.url.hasPrefix("[::1]:9000/audit?continuation-token=1%2F%2B%3D%20x&list"))
        #expect(
            signed.signature == "89c723c3360e5f4b591b419e4fbd31206de5b659ba79d9f0d6a96923fa852efc")
    }

    @Test func `a parameter without a value is signed, with the bucket in the host`() throws {
        let settings = [
            "AWS_ENDPOINT_URL": "https://{bucket}.store.example", "AWS_DEFAULT_REGION": "auto",
        ]
        let signed = try sign(BucketRequest("GET", query: ["versioning": ""]), settings)
        #expect(signed.url == "audit.store.example/?versioning=")
        #expect(
            signed.signature == "87b2e48a7ed02b40be6206461dd2328fc6a00e29750b434f5072f61cb20f9795")
    }

    @Test func `a session token is signed, and the standard port is left out`() throws {
        let settings = [
            "AWS_ENDPOINT_URL": "https://other.example", "AWS_SESSION_TOKEN": "to/ken+==",
            "AWS_ENDPOINT_URL_S3": "https://store.example:443",
        ]
        let signed = try sign(BucketRequest("DELETE", key: "a"), settings)
        #expect(signed.url == "store.example/audit/site/a")
        #expect(
            signed.signature == "85623e9cba9df0910ed6132163f3b46b6ecc1a0120f5d9489fedaaaf15e31ba6")
    }

    @Test func `a name with a dot goes into the path, and only a region is moved to`() throws {
        var address = try BucketAddress("s3://audit.example") { _ in nil }
        #expect(address.host == "s3.us-east-1.amazonaws.com" && address.url == "s3://audit.example")
        #expect(address.path(of: "a") == "/audit.example/a")
        let moves = ["us-east-1", "store.example", "a/b", "", "cn-north-1"].map {
            address.move(to: $0)
        }
        #expect(moves == [false, false, false, false, true])
        #expect(address.host == "s3.cn-north-1.amazonaws.com.cn")
    }

    @Test(
        arguments: [
            ("s3://", nil), ("s3:///hidden", nil), ("s3://key:hidden@audit/a", nil),
            ("s3://key:hidden/x@audit", nil), ("s3://audit/../hidden", nil),
            ("s3://audit/a?secret=hidden", nil), ("s3://audit", "hidden.example"),
            ("s3://audit", "https://key:hidden@store.example"), ("s3://audit", "ftp://hidden"),
            ("s3://audit", "https://store.example/hidden"), ("s3://audit", "https://hidden:99999"),
        ] as [(String, String?)])
    func `a bad URL or endpoint is refused without being quoted`(url: String, endpoint: String?) {
        let error = #expect(throws: BucketSettingError.self) {
            try BucketAddress(url) { $0 == "AWS_ENDPOINT_URL" ? endpoint : nil }
        }
        #expect(error?.description.contains("hidden") == false)
    }

    @Test func `missing or broken credentials are refused`() {
        for (name, value) in [("AWS_SECRET_ACCESS_KEY", nil), ("AWS_SESSION_TOKEN", "hidden\n")] {
            let error = #expect(throws: BucketSettingError.self) {
                try BucketSigner { $0 == name ? value : Self.credentials[$0] }
            }
            #expect(error?.description.contains(name) == true)
            #expect(error?.description.contains("hidden") == false)
        }
    }

    @Test func `a quoted response is short, printable and without credentials`() throws {
        let signer = try BucketSigner { Self.credentials[$0] }
        #expect(signer.quote("no test-key with test/secret+1\u{1B}\n") == "no ... with ...??")
        #expect(signer.quote(String(repeating: "x", count: 1_000)).count == 300)
        #expect("\(signer)" == "(credentials)")
    }
}
