import BucketWire
import Bytes

/// Checks that a response of S3 is refused, or reads the same when it is written out again.
enum BucketTrial {
    static func run(_ input: [UInt8]) {
        precondition(BucketError(status: 503, body: input)?.mayPass == true, "an error is lost")
        guard let root = try? XMLElement.root(of: input) else { return }
        let written = write(root)
        precondition((try? XMLElement.root(of: written)) == root, "the document changes")
        precondition(
            (try? XMLElement.root(of: Array(written.dropLast()))) == nil, "a cut document is read")
        _ = BucketLifecycle.removesOldVersions(root, below: "site/")
        guard let page = ListingPage(root) else { return }
        precondition(
            page.items.count == root.children.count { $0.name == "Contents" }, "an object is lost")
    }

    private static func write(_ element: XMLElement) -> [UInt8] {
        let text = element.text.unicodeScalars.map { "&#\($0.value);" }.joined()
        return Array("<\(element.name)>\(text)".utf8) + element.children.flatMap(write)
            + Array("</\(element.name)>".utf8)
    }
}
