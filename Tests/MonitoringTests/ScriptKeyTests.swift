import Records
import Testing

struct ScriptKeyTests {
    @Test func `a mark depends on where each name ends, and on the host`() {
        let key = ScriptKey(application: [1], fileName: [2, 3], scriptName: [4])
        let shifted = ScriptKey(application: [1], fileName: [2], scriptName: [3, 4])
        #expect(
            Set([key.mark(), shifted.mark(), key.mark(host: []), key.mark(host: [5])]).count == 4)
    }
}
