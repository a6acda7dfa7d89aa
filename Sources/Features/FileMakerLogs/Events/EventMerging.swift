// Invariant: a merge loses nothing that either side has read from a line, and merging the same
// event again changes nothing.

extension RunEvent {
    /// This event with what only the recorded revision knows, because its read saw other lines.
    package func merged(with stored: RunEvent, _ options: CollectOptions) -> RunEvent {
        var merged: RunEvent = self
        if !run.hasScript, stored.script != key.name { merged.script = stored.script }
        let storedFile: String = stored.fileName(options)
        let isDefault: Bool = [options.defaultFile, CollectOptions.standardFile].contains(
            storedFile)
        let wasOpened = stored.run.account != nil && stored.lateFile == nil
        if wasOpened || openedFile == nil && !isDefault {
            (merged.openedFile, merged.otherFile) = (nil, storedFile)
        }
        merged.lateScript = lateScript ?? stored.lateScript
        merged.lateFile = lateFile ?? stored.lateFile
        merged.run.merge(stored.run)
        if !due.replaces(stored.due) { merged.due = stored.due }
        return merged
    }
}

extension Run {
    /// A logged end says more than a line that shows the run lost, and that more than missed lines.
    private var certainty: Int {
        switch ending {
        case nil: 0
        case .lost: messageID == nil ? 1 : 2
        default: 3
        }
    }

    fileprivate mutating func merge(_ stored: Run) {
        // If there are two ends, the later one belongs to a run whose start was missed.
        let isStoredBetter: Bool =
            stored.certainty == certainty
            ? stored.stop ?? .min <= stop ?? .min : stored.certainty > certainty
        if isStoredBetter {
            (ending, stop, endedAt) = (stored.ending, stored.stop, stored.endedAt ?? endedAt)
            (messageID, lastCode) = (stored.messageID, stored.lastCode)
        }
        account = stored.account ?? account
        loggedError = stored.loggedError ?? loggedError
        startedBy = stored.startedBy ?? startedBy
        isOverLimit = isOverLimit || stored.isOverLimit
        skipped = max(skipped, stored.skipped)
        stepsOmitted = max(stepsOmitted, stored.stepsOmitted)
        mergeSteps(stored.steps)
    }

    private mutating func mergeSteps(_ stored: [StepError]) {
        let hasAll: Bool = stored.allSatisfy { steps.contains(where: $0.isSameError) }
        let others: [StepError] = hasAll ? stored : steps
        if !hasAll { steps = stored }
        for step in others {
            if let index = steps.firstIndex(where: step.isSameError) {
                steps[index].count = max(steps[index].count, step.count)
            } else if steps.count < CollectLimits.steps {
                steps.append(step)
            }
        }
    }
}

extension NextDue {
    fileprivate func replaces(_ stored: NextDue) -> Bool {
        guard changedAt == stored.changedAt else {
            return changedAt ?? .min > stored.changedAt ?? .min
        }
        guard let storedTime = stored.time else {
            return stored.disabledBy == nil || disabledBy != nil
        }
        guard let time else { return false }
        // The other read did not know of a clock change, or of the script's other schedule.
        return storedTime == timeByOwnOffset || isOfOtherSchedule && time < storedTime
    }
}
