import BucketWire
import Bytes
import Records
import Sampling
import Testing

struct BucketResponseTests {
    private static let listing: String = """
        <?xml version="1.0" encoding="UTF-8"?>
        <ListBucketResult xmlns="http://s3.amazonaws.com/doc/2006-03-01/">\
        <IsTruncated>true</IsTruncated><NextContinuationToken>1/+=</NextContinuationToken>\
        <Contents><Key>a&amp;b/&#xFC;</Key><LastModified>2027-01-15T08:00:00.250Z</LastModified>\
        <ETag>&#34;5d41&quot;</ETag><Size>5</Size></Contents>\
        <Contents><Key> b</Key><LastModified>2027-01-15T08:00:01Z</LastModified><Size>0</Size>\
        </Contents></ListBucketResult>
        """

    private func root(_ text: String) -> XMLElement? { try? XMLElement.root(of: Array(text.utf8)) }

    /// A random element in random spellings, and its outline.
    private func draw(_ random: inout RandomSource, depth: Int) -> (xml: String, outline: String) {
        let spellings = [
            ("&lt;", "<"), ("&amp;", "&"), ("&#38;lt;", "&lt;"), ("&#x1F4D6;", "📖"), ("ü", "ü"),
            (" ", " "), (">", ">"), ("<![CDATA[<a>]]]>", "<a>]"), ("<!-- <b> -->", ""), ("x", "x"),
        ]
        let name = ["Key", "s3:Size", "a-1"][random.below(3)]
        let start = "<" + name + ["", " ", " a='/>' b=\"'>\""][random.below(3)]
        if random.below(6) == 0 { return (start + "/>", "\(name)()[]") }
        var (xml, text, children) = (start + ">", "", "")
        for _ in 0..<random.below(6) {
            if depth > 0, random.below(2) == 0 {
                let child = draw(&random, depth: depth - 1)
                xml += child.xml
                children += child.outline
            } else {
                let (written, meant) = spellings[random.below(spellings.count)]
                xml += written
                text += meant
            }
        }
        return (xml + "</\(name)>", "\(name)(\(text))[\(children)]")
    }

    private func outline(_ element: XMLElement) -> String {
        "\(element.name)(\(element.text))[\(element.children.map(outline).joined())]"
    }

    @Test func `random documents read as written, and never when they are cut`() {
        for seed in 0..<sampleSize(3_000) {
            var random = RandomSource(seed: UInt64(seed))
            let (xml, expected) = draw(&random, depth: 3)
            #expect(root(xml).map(outline) == expected, "seed \(seed)")
            let cut = Array(xml.utf8.prefix(random.below(xml.utf8.count)))
            #expect((try? XMLElement.root(of: cut)) == nil, "seed \(seed)")
        }
    }

    @Test func `a listing with one changed byte is refused, or has all its objects`() {
        for seed in 0..<sampleSize(5_000) {
            var random = RandomSource(seed: UInt64(seed))
            var bytes = Array(Self.listing.utf8)
            bytes[random.below(bytes.count)] = random.below(128)
            guard let page = (try? XMLElement.root(of: bytes)).flatMap(ListingPage.init) else {
                continue
            }
            #expect(page.items.count == 2 && page.continuation != nil, "seed \(seed)")
        }
    }

    @Test(arguments: [
        "", "text", "<a></b>", "<a/><a/>", "<a>&b;</a>", "<a>&#xD800;</a>", "<a>&</a>", "<a b='/>",
        "<!DOCTYPE a [<!ENTITY b 'c'>]><a>&b;</a>", "<a>&#99999999999;</a>",
    ])
    func `malformed documents are refused`(_ text: String) { #expect(root(text) == nil) }

    @Test func `depth, elements and bytes are limited`() {
        let nested = { (depth: Int) in
            String(repeating: "<a>", count: depth) + String(repeating: "</a>", count: depth)
        }
        #expect(root(nested(XMLElement.depthLimit)) != nil)
        #expect(root(nested(XMLElement.depthLimit + 1)) == nil)
        #expect(root("<a>\(String(repeating: "<b/>", count: XMLElement.elementLimit))</a>") == nil)
        #expect(root("<a/>" + String(repeating: " ", count: XMLElement.byteLimit)) == nil)
    }

    @Test func `a page gives its objects and its token`() throws {
        let page = try #require(root(Self.listing).flatMap(ListingPage.init))
        #expect(page.continuation == "1/+=")
        #expect(
            page.items.map { "\($0.key) \($0.byteCount)" } == ["a&b/ü 5", " b 0"])
        #expect(page.items[0].modifiedAt.microseconds == 1_800_000_000_250_000)
    }

    @Test(arguments: [
        ("IsTruncated", "Other"), ("1/+=", ""), (">5<", ">-5<"), ("01Z", "01"), (" b<", "<"),
        ("ListBucketResult", "ListAllMyBucketsResult"),
    ])
    func `a page that cannot be read whole is refused`(old: String, new: String) throws {
        #expect(ListingPage(try #require(root(Self.listing.replacing(old, with: new)))) == nil)
    }

    @Test(arguments: [
        (200, "InternalError", true), (200, "AccessDenied", false), (503, "SlowDown", true),
        (400, "BadDigest", true), (409, "ConditionalRequestConflict", true), (429, "", true),
        (404, "NoSuchBucket", false), (501, "NotImplemented", false), (301, "", false),
    ])
    func `an error is found under any status`(status: Int, code: String, mayPass: Bool) {
        let body = code.isEmpty ? "<html>" : "\n <Error><Code>\(code)</Code></Error>"
        let error = BucketError(status: status, body: Array(body.utf8))
        #expect(error?.code == code && error?.mayPass == mayPass)
    }

    @Test(arguments: [
        ("<Filter/>", true), ("<Prefix>site</Prefix>", true),
        ("<Filter><And><Prefix>site/</Prefix></And></Filter>", true),
        ("<Filter><Prefix>site/files/</Prefix></Filter>", false), ("<Prefix>b</Prefix>", false),
        ("<Filter><Tag><Key>a</Key></Tag></Filter>", false), ("<Status>Disabled</Status>", false),
        ("<NoncurrentVersionExpiration/>", false),
    ])
    func `a lifecycle rule counts only if it covers every object`(part: String, counts: Bool) throws
    {
        let text = """
            <LifecycleConfiguration><Rule>\(part)<Status>Enabled</Status>
            <NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>
            </NoncurrentVersionExpiration></Rule></LifecycleConfiguration>
            """
        let rules = try #require(root(text))
        #expect(BucketLifecycle.removesOldVersions(rules, below: "site/") == counts)
    }
}
