import Records

// Defects in words, for people.

extension LogDefect {
    /// The defect in words.
    package var text: String {
        switch self {
        case .header(let defect): "segment header: \(defect.text)"
        case .entry(let defect): "entry: \(defect.text)"
        case .badBlock: "the disk cannot read a block (input/output error)"
        case .discontinuity(let found, let after):
            "entry \(found.index) of term \(found.term) does not continue entry \(after.index)"
        case .mismatch(let found, let expected):
            "entry \(found.index) stands where entry \(expected.index) belongs"
        case .unsealed: "ends without a SEAL, and is not the log's last segment"
        case .bytesAfterSeal: "bytes behind the SEAL"
        case .otherEntries: "sound, but other entries than the manifest says"
        case .digest: "not the bytes that the manifest names"
        case .miswritten: "the disk returned other bytes than were just written"
        case .missing: "the file is missing"
        case .name: "the name is no segment's, and a node does not start with it"
        case .identity: "not readable: whose directory this is, is not known"
        case .vote: "neither copy is readable"
        case .persist: "no readable record says how far the log was durable"
        case .manifest: "not whole"
        case .missingManifest(let segment):
            "no manifest is left, and the compacted segment \(segment) cannot be read without one"
        case .missingState(let segment):
            "no state file is intact, and none can be rebuilt, because \(segment) was compacted"
        case .indexTable: "the index table is not readable"
        case .voteBehindLog(let stored, let log):
            "the vote (term \(stored)) is older than the log (term \(log)), so the disk was set "
                + "back to an earlier state"
        case .unjudgeable: "nothing readable tells whether the entry there was acknowledged"
        case .contradicted(let position):
            "another file names entry \(position.index) of term \(position.term), which "
                + "contradicts this one"
        }
    }
}

extension SegmentHeaderDefect {
    package var text: String {
        switch self {
        case .truncated(let have): "only \(have) bytes"
        case .zeroed: "zeros, or a compressed chunk with a wrong checksum"
        case .magic: "no segment begins like this"
        case .format(let format): "format \(format) is not known"
        case .checksum: "the checksum is wrong"
        case .mismatch: "sound, but of another cluster or another place in the log"
        }
    }
}

extension EntryDefect {
    package var text: String {
        switch self {
        case .truncated(let have, let need): "\(have) bytes where \(need) are needed"
        case .zeroed: "zeros where an entry belongs, or a compressed chunk with a wrong checksum"
        case .format(let format): "format \(format) is not known"
        case .kind(let kind): "kind \(kind) is not known"
        case .length(let length): "\(length) is no length of an entry"
        case .checksum: "the checksum is wrong"
        case .record(let offset): "a record that is none, at \(offset) in what was read"
        }
    }
}

extension ReadFailure: CustomStringConvertible {
    package var description: String {
        switch self {
        case .disk(let error): "\(error.operation) of \(error.file) failed with errno \(error.code)"
        case .corrupt(let file, let offset, let defect):
            "\(file) is damaged at offset \(offset): \(defect.text)"
        }
    }
}
