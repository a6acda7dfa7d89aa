/// Queries as users of Kibana, Lucene, Splunk, SQL, GitHub and Daybook's own filters type them.
enum HabitTable {
    /// Each line has the typed query, a sign and the meant query. `=>`: it is read so. `?>`: a hint or an
    /// error suggests it. `0>`: a hint does after an empty result.
    static let lines: [String] = #"""
        locked or timeout => locked OR timeout
        locked Or timeout or deadlock => locked OR timeout OR deadlock
        locked and timeout => locked timeout
        locked and not timeout => locked -timeout
        ada@example.com or bob@example.com => ada@example.com OR bob@example.com
        host:(fm1 or fm2) => host:(fm1 OR fm2)
        host:(not fm1) => -host:fm1
        not host:fm1 => -host:fm1
        not (a or b) => -(a OR b)
        not "record is locked" => -"record is locked"
        host:fm1 and (error or timeout) => host:fm1 (error OR timeout)
        host:fm1 or host:fm2 record locked => host:fm1 OR host:fm2 record locked
        not found ?> "not found"
        timeout OR not found ?> timeout OR "not found"
        FILE NOT FOUND ?> "FILE NOT FOUND"
        exited with code -1 ?> "exited with code -1"
        -host:DB Server ?> -host:"DB Server"
        host:fm1 OR host:fm2 outcome:failed ?> host:(fm1 OR fm2) outcome:failed
        script=A host=fm1 or host=fm2 ?> script:A host:(fm1 OR fm2)
        failed 0> outcome:failed
        -script:x OR -host:a OR -host:b ?> -host:a -host:b OR -script:x
        outcome:failed host:a OR host:b timeout ?> outcome:failed (host:a OR host:b) timeout
        -host:fm1 OR -host:fm2 ?> -host:fm1 -host:fm2
        NOT failed ?> -outcome:failed
        rsync -avz 0> "rsync -avz"
        notes contains timeout ?> notes:timeout
        outcome:failed, -job:Backup ?> outcome:failed -script:Backup
        2026-12-01 0> started:2026-12-01
        No:4711 => notes.No:4711 OR "No:4711"
        before=2026-11-02 ?> started:<2026-11-02
        host=db1:5432 ?> host:db1:5432
        duration=>60s => duration:>=60s
        script contains backup ?> script:*backup*
        started:<now - 30d => started:<-30d
        started:<-30d ago => started:<-30d
        started:<30 days ago => started:<-30d
        started:<today -30d ?> started:<-30d
        start_time < CURRENT_DATE - 30 ?> started:<-30d
        started:>2026-11-02 3pm => started:>2026-11-02T15:00
        older_than:30d => started:<-30d
        user not found ?> "user not found"
        No such file or directory ?> No such file OR directory
        locked || timeout => locked OR timeout
        locked && timeout => locked timeout
        locked||timeout ?> locked OR timeout
        locked|timeout ?> locked OR timeout
        locked | timeout ?> locked OR timeout
        locked & timeout ?> locked timeout
        host=fm1&&outcome=failed ?> host:fm1 outcome:failed
        !host:fm1 => -host:fm1
        !(a OR b) => -(a OR b)
        !locked ?> -locked
        +locked +timeout ?> locked timeout
        +host:fm1 -script:Test => host:fm1 -script:Test
        host=fm1 => host:fm1
        Host=fm1 => host:fm1
        NOT host=fm1 => -host:fm1
        host = fm1 => host:fm1
        host == "fm1" => host:fm1
        host_name='fm1' => host:fm1
        host : fm1 => host:fm1
        host:=fm1 => host:fm1
        host!=fm1 => -host:fm1
        host <> 'fm1' => -host:fm1
        host=fm* => host:fm*
        script="Nightly Imp*" => script:"Nightly Imp"*
        host=(fm1 OR fm2) => host:(fm1 OR fm2)
        outcome=failed => outcome:failed
        outcome != ok => -outcome:ok
        id=48213 ?> id:48213
        id = 'run-17' => id:run-17
        host: fm1 ?> host:fm1
        Host: fm1 ?> host:fm1
        hots:fm1 ?> host:fm1
        hots=fm1 ?> host:fm1
        host:!fm1 ?> -host:fm1
        host:-fm1 ?> -host:fm1
        host:fm1,fm2 => host:(fm1 OR fm2)
        host:fm1|fm2 => host:(fm1 OR fm2)
        -host:fm1,fm2 => -host:(fm1 OR fm2)
        host:(fm1, fm2) => host:(fm1 OR fm2)
        host:[fm1,fm2] => host:(fm1 OR fm2)
        host:fm1, fm2 ?> host:(fm1 OR fm2)
        host:fm1, outcome:failed ?> host:fm1 outcome:failed
        script:Import,Export ?> script:(Import OR Export)
        outcome:ok,failed => outcome:(ok OR failed)
        host:(fm1 fm2) ?> host:(fm1 OR fm2)
        host:fm1 host:fm2 locked ?> host:(fm1 OR fm2) locked
        outcome:failed outcome:running ?> outcome:(failed OR running)
        host IN (fm1, fm2) => host:(fm1 OR fm2)
        host in ('fm1','fm2') => host:(fm1 OR fm2)
        script IN ("Nightly Import", "Backup") => script:("Nightly Import" OR Backup)
        host NOT IN ('fm1', 'fm2') => -host:(fm1 OR fm2)
        host in ["fm1", "fm2"] => host:(fm1 OR fm2)
        notes.order IN (1,2,3) => notes.order:(1 OR 2 OR 3)
        script LIKE 'Night%' => script:Night*
        script_name ilike '%import%' => script:*import*
        script NOT LIKE 'Test%' => -script:Test*
        notes LIKE '%record is locked%' => notes:"record is locked"
        script contains "port" => script:*port*
        updated_in IS NULL => -updated_in:*
        notes.error IS NOT NULL => notes.error:*
        stop_time IS NULL => -duration:>=0s
        stop_time:* => duration:>=0s
        _exists_:notes.error => notes.error:*
        has:error ?> notes.error:*
        no:updated_in => -updated_in:*
        * => id:*
        *:* => id:*
        notes:* => notes:"["
        -notes:* => -notes:"["
        duration:* => duration:>=0s
        “record is locked” => "record is locked"
        „Datensatz gesperrt“ => "Datensatz gesperrt"
        'record is locked' => "record is locked"
        script:'Nightly Import' => script:"Nightly Import"
        script:“Nightly Import” => script:"Nightly Import"
        script='O''Brien' => script:O'Brien
        script:Nightly\ Import ?> script:"Nightly Import"
        host:fm\-1 ?> host:fm-1
        "say \"hi\"" ?> "say ""hi"""
        script:Import 0> script:*Import*
        script:Nightly Import ?> script:"Nightly Import"
        script:Nightly import 0> script:*Nightly* import
        host:fm? ?> host:fm*
        host:fm% ?> host:fm*
        host:fm[12] ?> host:fm*
        host:/fm[12]/ ?> host:*fm*
        host=~"^fm.*" ?> host:fm*
        script:Import.* ?> script:Import*
        time*out ?> time out
        err?r ?> err r
        %locked% ?> locked
        timeout~ ?> timeout
        timeout^2 ?> timeout
        "record locked"~3 ?> "record locked"
        duration>10m => duration:>10m
        duration > 10m => duration:>10m
        duration >= 10 min => duration:>=10m
        duration:>1h30m => duration:>90m
        duration>600 ?> duration:>600s
        duration:1m..5m => duration:(>=1m <=5m)
        duration:[1m TO 5m} => duration:(>=1m <5m)
        duration BETWEEN 1m AND 5m => duration:(>=1m <=5m)
        longer_than:600 => duration:>600s
        shorter_than:5m => duration:<5m
        elapsed>10m ?> duration:>10m
        notes.rows > 1000 => notes.rows:>1000
        notes.rows>=1000 => notes.rows:>=1000
        notes.rows=1000 => notes.rows:1000
        rows>1000 => notes.rows:>1000
        rows > 1000 ?> notes.rows:>1000
        notes.rows:[1000 TO 2000] => notes.rows:(>=1000 <=2000)
        notes.rows:{1000 TO *] => notes.rows:>1000
        notes.rows:1000..2000 => notes.rows:(>=1000 <=2000)
        notes.rows:*..2000 => notes.rows:<=2000
        notes.rows between 1 and 5 => notes.rows:(>=1 <=5)
        error:301 => notes.error:301 OR "error:301"
        -error:301 => -(notes.error:301 OR "error:301")
        order=48213 => notes.order:48213 OR "order=48213"
        user=ann => notes.user:ann OR "user=ann"
        user!=ann => notes.user:* -notes.user:ann
        user.name:ann => notes.user.name:ann OR "user.name:ann"
        email:ann@example.com => notes.email:ann@example.com OR "email:ann@example.com"
        user:ann ?> notes.user:ann
        user = 'ann' ?> notes.user:ann
        error: 301 0> notes.error:301
        notes[0].user:ann ?> notes.user:ann
        notes.items{}.id=5 ?> notes.items.id:5
        notes.*:ann ?> notes:ann
        notes.http.status:500 0> notes."http.status":500
        outcome:success => outcome:ok
        outcome:failure => outcome:failed
        is:failed => outcome:failed
        is:open => outcome:running
        -is:finished => -duration:>=0s
        status:failed ?> outcome:failed
        status=success ?> outcome:ok
        level:error ?> outcome:failed
        status=404 => notes.status:404 OR "status=404"
        not_host_name:fm1 => -host:fm1
        hostname:fm1 ?> host:fm1
        host.name:fm1 ?> host:fm1
        script.keyword:Backup ?> script:Backup
        job=backup ?> script:backup
        message:"record is locked" ?> notes:"record is locked"
        started:today => started:2026-11-25
        started:>now-1h => started:>-1h
        started:>-1w => started:>-7d
        started>=now-1d/d => started:>=2026-11-24
        started:>now-7d/d ?> started:>-7d
        started:>-3mon ?> started:>-90d
        started:>24h ?> started:>-24h
        start_time > now() - interval '2 hours' => started:>-2h
        start_time >= NOW() - INTERVAL 1 DAY => started:>=-1d
        started:>=2026-11-02 07:00 => started:>=2026-11-02T07:00
        started:<2026-11-02 07:00:30+01:00 locked => started:<2026-11-02T06:00:30Z locked
        started:>11/2/2026 7:00 PM => started:>2026-11-02T19:00
        started:2026-11-02 07:00 ?> started:>=2026-11-02T07:00
        start_time >= '2026-11-02 07:00:00' => started:>=2026-11-02T07:00
        started:2026-11-01..2026-11-07 => started:(>=2026-11-01 <=2026-11-07)
        started:[now-1d TO now] => started:(>=-1d <=now)
        start_time BETWEEN '2026-11-01' AND '2026-11-07' => started:(>=2026-11-01 <=2026-11-07)
        since:2026-11-02 => started:>=2026-11-02
        since:1h => started:>=-1h
        since:yesterday => started:>=2026-11-24
        until:2026-11-02 => started:<2026-11-02
        recorded_since:24h => recorded:>=-24h
        before:2026-11-02 => started:<2026-11-02
        earliest=-24h latest=now => started:>=-24h started:<now
        date:2026-11-02 ?> started:2026-11-02
        created:>2026-11-02 ?> started:>2026-11-02
        _time:1h ?> started:>=-1h
        @timestamp:[now-1h TO *] ?> started:>=-1h
        index=main host=fm1 ?> host:fm1
        host:fm1; ?> host:fm1
        host is not fm1 ?> -host:fm1
        ! host:fm1 ?> -host:fm1
        duration: > 10m ?> duration:>10m
        duration_seconds > 600 ?> duration:>600s
        notes.day>2026-11-01 ?> "notes.day>2026-11-01"
        search host=fm1 ?> host:fm1
        host=fm1 | stats count by script ?> host:fm1
        host=fm1 | where duration>1m ?> host:fm1 duration:>1m
        WHERE host = 'fm1' ?> host:fm1
        SELECT * FROM events WHERE host = 'fm1' AND outcome = 'failed'; ?> host:fm1 outcome:failed
        host = 'fm1' ORDER BY start_time DESC LIMIT 10 ?> host:fm1
        """#.split(separator: "\n").map(String.init)
}
