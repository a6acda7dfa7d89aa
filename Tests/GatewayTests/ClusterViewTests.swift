import Bytes
import JSON
import Records
import Sampling
import Testing

@testable import Diagnosis

/// Gives every member a random value, so a new member is tested without a change here.
private struct RandomCoder: StatusCoder {
    var random: RandomSource

    mutating func member<Value: StatusValue>(
        _ name: StaticString, _ value: inout Value, unless _: Value?
    ) {
        value = draw(Value.self)
    }

    mutating func draw<Value>(_ type: Value.Type) -> Value {
        guard let value = drawAny(type) as? Value else { preconditionFailure("no random \(type)") }
        return value
    }

    private mutating func drawAny(_ type: Any.Type) -> Any {
        switch type {
        case let container as any RandomContainer.Type: return container.draw(&self)
        case let object as any StatusObject.Type:
            var value = object.init()
            value.code(&self)
            return value
        case let word as any StatusWord.Type: return pickCase(of: word)
        case is Bool.Type: return random.below(2) == 0
        case is UInt64.Type: return pick([0, 1, 2, 3, random.next(), .max] as [UInt64])
        case is Int64.Type: return pick([0, -1, 5_000, .min, .max] as [Int64])
        case is Timestamp.Type: return Timestamp(microseconds: random.below(1 << 57))
        default:
            return pick([
                "", "-", "null", "voter", "failing", "1-8 20-30", "expire:9", "\"}\\\n\0é😀",
            ])
        }
    }

    private mutating func pickCase<Word: StatusWord>(of _: Word.Type) -> Any {
        pick(Array(Word.allCases))
    }

    private mutating func pick<Value>(_ values: [Value]) -> Value {
        values[random.below(values.count)]
    }
}

private protocol RandomContainer {
    static func draw(_ coder: inout RandomCoder) -> Self
}

extension Optional: RandomContainer {
    fileprivate static func draw(_ coder: inout RandomCoder) -> Self {
        coder.random.below(3) == 0 ? .none : .some(coder.draw(Wrapped.self))
    }
}

extension Array: RandomContainer {
    fileprivate static func draw(_ coder: inout RandomCoder) -> Self {
        (0..<coder.random.below(4)).map { _ in coder.draw(Element.self) }
    }
}

struct ClusterViewTests {
    private func read(_ text: String) throws -> ClusterView {
        ClusterView(try JSONAnswer(parsing: Array(text.utf8)))
    }

    @Test func `any status is read as it was written, and can be examined`() throws {
        for seed: UInt64 in 1...UInt64(sampleSize(300)) {
            var coder = RandomCoder(random: RandomSource(seed: seed))
            let view = coder.draw(ClusterView.self)
            try #require(ClusterView(JSONAnswer(parsing: view.jsonBytes)) == view, "seed \(seed)")
            let response = ClusterExamination(view, now: coder.draw(Timestamp.self)).response
                .jsonBytes
            try #require(
                ClusterView(JSONAnswer(parsing: response)).jsonBytes == response, "seed \(seed)")
        }
    }

    @Test func `a missing member differs from null where the response gives that a meaning`() throws
    {
        #expect(
            try read(#"{"retention":{}}"#).retention?.jsonBytes.contains("oldest_event".utf8)
                == false)
        let empty = try read(#"{"retention":{"oldest_event":null}}"#)
        #expect(empty.jsonBytes.contains(#""oldest_event":null"#.utf8))
    }

    @Test func `only a gateway from before the previous release gets a warning`() throws {
        for age: UInt32 in 0...2 {
            let view = try read(#"{"upgrade":{"newest_rules":\#(LogRules.newest.rawValue - age)}}"#)
            let warning =
                "The gateway runs a release that is too old for a rolling upgrade: "
                + "\(PeerVersion.restartRemedy)."
            #expect(LinkText.olderGatewayWarning(view) == (age == 2 ? warning : nil))
        }
    }

    @Test(arguments: [
        "[]", "7", #"{"later":{"leader":1}}"#,
        #"{"leader":-1,"term":1e99,"serves":"true","mail":[],"sinks":{},"nodes":[1,null],"version":2}"#,
    ])
    func `unknown members and other types are ignored`(text: String) throws {
        #expect(try read(text) == ClusterView())
    }
}
