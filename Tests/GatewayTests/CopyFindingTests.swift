import Diagnosis
import Records
import Testing

@Suite struct CopyFindingTests {
    private func time(_ seconds: Int64) -> Timestamp {
        Timestamp(microseconds: (1_800_000_000 + seconds) * 1_000_000)
    }

    private func findings(_ copy: BackupsView.Copy, at seconds: Int64) -> [Finding] {
        var view = ClusterView()
        view.backups = BackupsView()
        view.backups?.copies = [copy]
        return ClusterExamination(view, now: time(seconds)).findings.filter {
            $0.name == "copy-late"
        }
    }

    @Test func `a copy is late five minutes after its oldest missing event, or its start`() throws {
        var copy = BackupsView.Copy()
        (copy.name, copy.since, copy.ageSeconds) = ("s3://a/b", time(0), 0)
        #expect(findings(copy, at: 86_400).isEmpty)
        (copy.lacksSince, copy.ageSeconds) = (time(-86_400), 86_700)
        #expect(findings(copy, at: 300).isEmpty && findings(copy, at: 301).count == 1)
        (copy.lacksSince, copy.ageSeconds) = (time(1_000), 301)
        (copy.lastSequence, copy.failure) = (7, "access denied")
        #expect(findings(copy, at: 1_300).isEmpty)
        let finding = try #require(findings(copy, at: 1_301).first)
        #expect(
            finding.problem == "The copy in s3://a/b is 5 min 1 s behind: it ends with sequence 7. "
                + "Its last error: access denied.")
    }
}
