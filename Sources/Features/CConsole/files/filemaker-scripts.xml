<?xml version="1.0" encoding="UTF-8"?>
<fmxmlsnippet type="FMObjectList">
  <Group groupCollapsed="False" includeInMenu="False" id="9000" name="Daybook">
    <Script includeInMenu="False" runFullAccess="False" id="9001" name="Daybook Settings">
      <Step enable="True" id="89" name="# (comment)">
        <Text>For a cluster, list the address of each host, with commas between them.</Text>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[IsEmpty ( $$DaybookURL )]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA["https://audit.example:7400/api/v1/"]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookURL</Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[IsEmpty ( $$DaybookToken )]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA["PASTE-TOKEN-HERE"]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookToken</Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="89" name="# (comment)">
        <Text>A value that was copied from a file often ends with a line break.</Text>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Substitute ( $$DaybookURL ; [ Char ( 13 ) ; "" ] ; [ Char ( 10 ) ; "" ] ; [ " " ; "" ] )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookURL</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Substitute ( $$DaybookToken ; [ Char ( 13 ) ; "" ] ; [ Char ( 10 ) ; "" ] ; [ " " ; "" ] )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookToken</Name>
      </Step>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9002" name="Daybook Show Waiting">
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( WindowName )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$window</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[$window & WindowNames]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$before</Name>
      </Step>
      <Step enable="True" id="122" name="New Window">
        <LayoutDestination value="SelectedLayout"/>
        <Name>
          <Calculation><![CDATA["Not recorded yet"]]></Calculation>
        </Name>
        <NewWndStyles DimParentWindow="No" Toolbars="Yes" MenuBar="Yes" Style="Document" Close="Yes" Minimize="Yes" Maximize="Yes" Resize="Yes" Styles="1076299266"/>
        <Layout id="9001" name="DaybookWaiting"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( WindowName ) & WindowNames = $before]]></Calculation>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>A dialog window allows no document window.</Text>
      </Step>
      <Step enable="True" id="122" name="New Window">
        <LayoutDestination value="SelectedLayout"/>
        <Name>
          <Calculation><![CDATA["Not recorded yet"]]></Calculation>
        </Name>
        <NewWndStyles DimParentWindow="Yes" Toolbars="No" MenuBar="No" Style="Card" Close="Yes" Minimize="No" Maximize="No" Resize="No" Styles="3222339600"/>
        <Layout id="9001" name="DaybookWaiting"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( WindowName ) & WindowNames = $before]]></Calculation>
      </Step>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA["no window: error " & Get ( LastError )]]></Calculation>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="55" name="Enter Browse Mode">
        <Pause state="False"/>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>A trigger may have changed the layout.</Text>
      </Step>
      <Step enable="True" id="6" name="Go to Layout">
        <LayoutDestination value="SelectedLayout"/>
        <Layout id="9001" name="DaybookWaiting"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( LastError )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$error</Name>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( LayoutTableName ) <> "DaybookWaiting" or Get ( WindowMode ) <> 0]]></Calculation>
      </Step>
      <Step enable="True" id="121" name="Close Window">
        <LimitToWindowsOfCurrentFile state="True"/>
        <Window value="Current"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( WindowName ) <> $window]]></Calculation>
      </Step>
      <Step enable="True" id="123" name="Select Window">
        <LimitToWindowsOfCurrentFile state="True"/>
        <Window value="ByName"/>
        <Name>
          <Calculation><![CDATA[$window]]></Calculation>
        </Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA["no layout: error " & $error]]></Calculation>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="23" name="Show All Records"/>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA["open"]]></Calculation>
      </Step>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9003" name="Daybook Now">
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[Let ( [
    ms = Get ( CurrentTimeUTCMilliseconds ) ;
    d = GetAsDate ( Div ( ms ; 86400000 ) + 1 ) ;
    s = Div ( Mod ( ms ; 86400000 ) ; 1000 )
  ] ;
    Year ( d ) & "-" & Right ( "0" & Month ( d ) ; 2 ) & "-" & Right ( "0" & Day ( d ) ; 2 ) &
    "T" & Right ( "0" & Div ( s ; 3600 ) ; 2 ) &
    ":" & Right ( "0" & Div ( Mod ( s ; 3600 ) ; 60 ) ; 2 ) &
    ":" & Right ( "0" & Mod ( s ; 60 ) ; 2 ) &
    "." & Right ( "00" & Mod ( ms ; 1000 ) ; 3 ) & "Z"
  )]]></Calculation>
      </Step>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9004" name="Daybook Request">
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( ErrorCaptureState )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$capture</Name>
      </Step>
      <Step enable="True" id="86" name="Set Error Capture">
        <Set state="True"/>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Script id="9001" name="Daybook Settings"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONGetElement ( Get ( ScriptParameter ) ; "body" )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$body</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONGetElement ( Get ( ScriptParameter ) ; "timeout" )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$timeout</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA["--connect-timeout " & $timeout & " --max-time " & $timeout &
  " --header \"Content-Type: " & Case ( Left ( $body ; 1 ) = "{" ; "application/json" ; "text/plain" ) & "\"" &
  " --header \"Authorization: Bearer " & $$DaybookToken & "\"" &
  " --header \"Prefer: handling=strict\"" &
  " --dump-header $headers --FM-text-encoding utf-8 --data-binary @$body"]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$options</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[$$DaybookURL & ","]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$untried</Name>
      </Step>
      <Step enable="True" id="71" name="Loop">
        <Restore state="False"/>
        <FlushType value="Always"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Left ( $untried ; Position ( $untried ; "," ; 1 ; 1 ) - 1 )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$url</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Middle ( $untried ; Length ( $url ) + 2 ; Length ( $untried ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$untried</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[""]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$headers</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[""]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$response</Name>
      </Step>
      <Step enable="True" id="160" name="Insert from URL">
        <NoInteract state="True"/>
        <DontEncodeURL state="False"/>
        <SelectAll state="True"/>
        <VerifySSLCertificates state="True"/>
        <CURLOptions>
          <Calculation><![CDATA[$options]]></Calculation>
        </CURLOptions>
        <Calculation><![CDATA[$url & JSONGetElement ( Get ( ScriptParameter ) ; "route" )]]></Calculation>
        <Text/>
        <Field>$response</Field>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( LastError )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$error</Name>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>The last status line counts: that of a proxy or of "100 Continue" may precede it.</Text>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Let ( [
      lines = Char ( 13 ) & Substitute ( $headers ; Char ( 10 ) ; Char ( 13 ) ) ;
      start = Position ( lines ; Char ( 13 ) & "HTTP/" ; Length ( lines ) ; -1 )
    ] ; Case ( start ; 0 + Middle ( lines ; Position ( lines ; " " ; start ; 1 ) + 1 ; 3 ) ; 0 ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$status</Name>
      </Step>
      <Step enable="True" id="72" name="Exit Loop If">
        <Calculation><![CDATA[$status >= 200 and $status < 502]]></Calculation>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>This address goes to the end, so that the next request begins with the one that worked.</Text>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Middle ( $$DaybookURL & "," & $url ; Length ( $url ) + 2 ; Length ( $$DaybookURL ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookURL</Name>
      </Step>
      <Step enable="True" id="72" name="Exit Loop If">
        <Calculation><![CDATA[IsEmpty ( $untried )]]></Calculation>
      </Step>
      <Step enable="True" id="73" name="End Loop"/>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not $capture]]></Calculation>
      </Step>
      <Step enable="True" id="86" name="Set Error Capture">
        <Set state="False"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[JSONSetElement ( "{}" ;
  [ "error" ; $error ; JSONNumber ] ;
  [ "status" ; $status ; JSONNumber ] ;
  [ "text" ; $response ; JSONString ] ;
  [ "json" ; Case ( Left ( JSONFormatElements ( $response ) ; 1 ) = "{" ; $response ; "" ) ; JSONString ] )]]></Calculation>
      </Step>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9005" name="Daybook Save">
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( WindowName )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$window</Name>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Script id="9002" name="Daybook Show Waiting"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( ScriptResult ) <> "open"]]></Calculation>
      </Step>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[Get ( ScriptResult )]]></Calculation>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="7" name="New Record/Request"/>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( LastError )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$error</Name>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[$error = 0]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONGetElement ( Get ( ScriptParameter ) ; "reason" )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$reason</Name>
      </Step>
      <Step enable="True" id="76" name="Set Field">
        <Calculation><![CDATA[$reason]]></Calculation>
        <Field table="DaybookWaiting" id="9002" name="Reason"/>
      </Step>
      <Step enable="True" id="76" name="Set Field">
        <Calculation><![CDATA[Case ( Left ( $reason ; 11 ) = "unavailable" ; Get ( CurrentTimeUTCMilliseconds ) ; "" )]]></Calculation>
        <Field table="DaybookWaiting" id="9004" name="FailedAt"/>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>The event is worth keeping even if those two fields could not be set.</Text>
      </Step>
      <Step enable="True" id="76" name="Set Field">
        <Calculation><![CDATA[JSONGetElement ( Get ( ScriptParameter ) ; "event" )]]></Calculation>
        <Field table="DaybookWaiting" id="9001" name="Event"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( LastError ) = 0]]></Calculation>
      </Step>
      <Step enable="True" id="75" name="Commit Records/Requests">
        <NoInteract state="True"/>
        <Option state="False"/>
        <ESSForceCommit state="False"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( LastError )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$error</Name>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[$error <> 0]]></Calculation>
      </Step>
      <Step enable="True" id="51" name="Revert Record/Request">
        <NoInteract state="True"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="121" name="Close Window">
        <LimitToWindowsOfCurrentFile state="True"/>
        <Window value="Current"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( WindowName ) <> $window]]></Calculation>
      </Step>
      <Step enable="True" id="123" name="Select Window">
        <LimitToWindowsOfCurrentFile state="True"/>
        <Window value="ByName"/>
        <Name>
          <Calculation><![CDATA[$window]]></Calculation>
        </Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[Case ( $error = 0 ; "saved" ; "no record: error " & $error )]]></Calculation>
      </Step>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9006" name="Daybook Log In">
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Left ( $$DaybookToken ; 8 ) <> "dbk_ses_"]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[$$DaybookToken]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookFileToken</Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[$$DaybookFileToken]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookToken</Name>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Calculation><![CDATA[JSONSetElement ( "{}" ;
  [ "route" ; "sessions/create" ; JSONString ] ;
  [ "body" ; Base64EncodeRFC ( 4648 ; Get ( ScriptParameter ) ) ; JSONString ] ;
  [ "timeout" ; 15 ; JSONNumber ] )]]></Calculation>
        <Script id="9004" name="Daybook Request"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONGetElement ( Get ( ScriptResult ) ; "json" )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$response</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONGetElement ( $response ; "status" )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$status</Name>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[$status = "action-successful"]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONGetElement ( $response ; "data.token" )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookToken</Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[Case ( IsEmpty ( $status ) ; "unavailable" ; $status )]]></Calculation>
      </Step>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9007" name="Daybook History">
      <Step enable="True" id="1" name="Perform Script">
        <Calculation><![CDATA[JSONSetElement ( "{}" ;
  [ "route" ; "audit_events_fmp/history" ; JSONString ] ;
  [ "body" ; JSONSetElement ( "{}" ; "unique_id" ; Get ( ScriptParameter ) ; JSONString ) ; JSONString ] ;
  [ "timeout" ; 15 ; JSONNumber ] )]]></Calculation>
        <Script id="9004" name="Daybook Request"/>
      </Step>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[JSONGetElement ( Get ( ScriptResult ) ; "json" )]]></Calculation>
      </Step>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9008" name="Daybook Send">
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( ScriptParameter )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$event</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONGetElement ( $event ; "patient" ) = 1]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$patient</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONSetElement ( "{}" ;
  [ "route" ; "audit_events_fmp/create" ; JSONString ] ;
  [ "body" ; JSONDeleteElement ( $event ; "patient" ) ; JSONString ] ;
  [ "timeout" ; Case ( $patient ; 15 ; 1 ) ; JSONNumber ] )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$request</Name>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Calculation><![CDATA[$request]]></Calculation>
        <Script id="9004" name="Daybook Request"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not $patient and JSONGetElement ( Get ( ScriptResult ) ; "status" ) = 0]]></Calculation>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Calculation><![CDATA[$request]]></Calculation>
        <Script id="9004" name="Daybook Request"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Let ( [
    result = Get ( ScriptResult ) ;
    status = 0 + JSONGetElement ( result ; "status" ) ;
    response = JSONGetElement ( result ; "json" ) ;
    detail = status & " " & Left ( JSONGetElement ( result ; "text" ) ; 1000 )
  ] ; Case (
    JSONGetElement ( response ; "status" ) = "action-successful" ; "" ;
    JSONGetElement ( response ; "status" ) = "mandrill-email-failed" ; "" ;
    JSONGetElement ( response ; "errors[0].message" ) = "conflict" and
      JSONGetElement ( $event ; "expected_revision" ) = 0 ; "" ;
    status = 0 ; "unavailable: no response: error " & JSONGetElement ( result ; "error" ) ;
    status = 401 ; "unauthorized: " & detail ;
    status >= 400 and status <= 501 and status <> 408 and status <> 429 ; "refused: " & detail ;
    "unavailable: " & detail
  ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$reason</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Case ( Left ( $reason ; 11 ) = "unavailable" ; Get ( CurrentTimeUTCMilliseconds ) ; "" )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookFailedAt</Name>
      </Step>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[$reason]]></Calculation>
      </Step>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9009" name="Daybook Send Waiting">
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( ErrorCaptureState )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$capture</Name>
      </Step>
      <Step enable="True" id="86" name="Set Error Capture">
        <Set state="True"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( ScriptParameter ) = "quick"]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$quick</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( WindowName )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$window</Name>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Script id="9002" name="Daybook Show Waiting"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( ScriptResult ) <> "open"]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA["cannot open the table: " & Get ( ScriptResult )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$result</Name>
      </Step>
      <Step enable="True" id="69" name="Else">
        <Restore state="False"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( CurrentTimeUTCMilliseconds )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$begun</Name>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( FoundCount ) > 0]]></Calculation>
      </Step>
      <Step enable="True" id="16" name="Go to Record/Request/Page">
        <NoInteract state="False"/>
        <RowPageLocation value="First"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="71" name="Loop">
        <Restore state="False"/>
        <FlushType value="Always"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Abs ( Get ( CurrentTimeUTCMilliseconds ) - $begun )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$elapsed</Name>
      </Step>
      <Step enable="True" id="72" name="Exit Loop If">
        <Calculation><![CDATA[Get ( FoundCount ) = 0 or $elapsed >= Case ( $quick ; 1000 ; 30000 )]]></Calculation>
      </Step>
      <Step enable="True" id="72" name="Exit Loop If">
        <Calculation><![CDATA[$quick and Abs ( $begun - DaybookWaiting::FailedAt ) < 300000]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( RecordNumber ) = Get ( FoundCount )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$last</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[0]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$deleted</Name>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>Refused events get half of the time at most.</Text>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Left ( DaybookWaiting::Reason ; 7 ) <> "refused" or ( not $quick and $elapsed < 15000 )]]></Calculation>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>Without the lock another sender could delete this record, and this one would delete the next.</Text>
      </Step>
      <Step enable="True" id="133" name="Open Record/Request"/>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( LastError ) <> 0]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA["cannot open a record: error " & Get ( LastError )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$reason</Name>
      </Step>
      <Step enable="True" id="69" name="Else">
        <Restore state="False"/>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Calculation><![CDATA[JSONSetElement ( DaybookWaiting::Event ; "patient" ; not $quick ; JSONNumber )]]></Calculation>
        <Script id="9008" name="Daybook Send"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Case ( Get ( LastError ) = 0 ; Get ( ScriptResult ) ;
          "cannot run Daybook Send: error " & Get ( LastError ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$failure</Name>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[IsEmpty ( $failure )]]></Calculation>
      </Step>
      <Step enable="True" id="9" name="Delete Record/Request">
        <NoInteract state="True"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Case ( Get ( LastError ) = 0 ; "" ;
            "refused by the table: recorded, but not deleted: error " & Get ( LastError ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$failure</Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[IsEmpty ( $failure )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$deleted</Name>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not $deleted]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[$failure]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$reason</Name>
      </Step>
      <Step enable="True" id="76" name="Set Field">
        <Calculation><![CDATA[$reason]]></Calculation>
        <Field table="DaybookWaiting" id="9002" name="Reason"/>
      </Step>
      <Step enable="True" id="76" name="Set Field">
        <Calculation><![CDATA[Case ( Left ( $reason ; 11 ) = "unavailable" ; Get ( CurrentTimeUTCMilliseconds ) ; "" )]]></Calculation>
        <Field table="DaybookWaiting" id="9004" name="FailedAt"/>
      </Step>
      <Step enable="True" id="75" name="Commit Records/Requests">
        <NoInteract state="True"/>
        <Option state="False"/>
        <ESSForceCommit state="False"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( LastError ) <> 0]]></Calculation>
      </Step>
      <Step enable="True" id="51" name="Revert Record/Request">
        <NoInteract state="True"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="72" name="Exit Loop If">
        <Calculation><![CDATA[Left ( $reason ; 7 ) <> "refused"]]></Calculation>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="72" name="Exit Loop If">
        <Calculation><![CDATA[$last]]></Calculation>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not $deleted]]></Calculation>
      </Step>
      <Step enable="True" id="16" name="Go to Record/Request/Page">
        <NoInteract state="False"/>
        <Exit state="False"/>
        <RowPageLocation value="Next"/>
      </Step>
      <Step enable="True" id="72" name="Exit Loop If">
        <Calculation><![CDATA[Get ( LastError ) <> 0]]></Calculation>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="73" name="End Loop"/>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Case ( Get ( FoundCount ) = 0 ; "" ; Trim ( Get ( FoundCount ) & " waiting. " & $reason ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$result</Name>
      </Step>
      <Step enable="True" id="121" name="Close Window">
        <LimitToWindowsOfCurrentFile state="True"/>
        <Window value="Current"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( WindowName ) <> $window]]></Calculation>
      </Step>
      <Step enable="True" id="123" name="Select Window">
        <LimitToWindowsOfCurrentFile state="True"/>
        <Window value="ByName"/>
        <Name>
          <Calculation><![CDATA[$window]]></Calculation>
        </Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not $capture]]></Calculation>
      </Step>
      <Step enable="True" id="86" name="Set Error Capture">
        <Set state="False"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="89" name="# (comment)">
        <Text>An empty result would cancel a trigger's event.</Text>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not IsEmpty ( $result )]]></Calculation>
      </Step>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[$result]]></Calculation>
      </Step>
      <Step enable="True" id="70" name="End If"/>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9010" name="Daybook Record">
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( ErrorCaptureState )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$capture</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( AllowAbortState )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$abort</Name>
      </Step>
      <Step enable="True" id="86" name="Set Error Capture">
        <Set state="True"/>
      </Step>
      <Step enable="True" id="85" name="Allow User Abort">
        <Set state="False"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( ScriptParameter )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$body</Name>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>Has this session or another found the gateway unavailable within 5 minutes?</Text>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Let ( [ now = Get ( CurrentTimeUTCMilliseconds ) ] ;
  Abs ( now - $$DaybookFailedAt ) < 300000 or
  0 + Filter ( ExecuteSQL ( "SELECT COUNT(*) FROM DaybookWaiting WHERE FailedAt BETWEEN ? AND ?" ;
    "" ; "" ; now - 300000 ; now + 300000 ) ; "0123456789" ) > 0 )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$outage</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA["not tried during an outage"]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$reason</Name>
      </Step>
      <Step enable="True" id="71" name="Loop">
        <Restore state="False"/>
        <FlushType value="Always"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not $outage]]></Calculation>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Calculation><![CDATA[$body]]></Calculation>
        <Script id="9008" name="Daybook Send"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Case ( Get ( LastError ) = 0 ; Get ( ScriptResult ) ;
      "cannot run Daybook Send: error " & Get ( LastError ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$reason</Name>
      </Step>
      <Step enable="True" id="72" name="Exit Loop If">
        <Calculation><![CDATA[IsEmpty ( $reason )]]></Calculation>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="1" name="Perform Script">
        <Calculation><![CDATA[JSONSetElement ( "{}" ; [ "event" ; $body ; JSONString ] ; [ "reason" ; $reason ; JSONString ] )]]></Calculation>
        <Script id="9005" name="Daybook Save"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( ScriptResult )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$saved</Name>
      </Step>
      <Step enable="True" id="72" name="Exit Loop If">
        <Calculation><![CDATA[$saved = "saved" or not $outage]]></Calculation>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>The event cannot wait, so the gateway is its only chance.</Text>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[0]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$outage</Name>
      </Step>
      <Step enable="True" id="73" name="End Loop"/>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[IsEmpty ( $reason ) and not IsEmpty ( JSONGetElement ( $body ; "stop_time" ) ) and
  Left ( $$DaybookToken ; 8 ) <> "dbk_ses_" and
  0 + Filter ( ExecuteSQL ( "SELECT COUNT(*) FROM DaybookWaiting WHERE Reason NOT LIKE 'refused%'" ;
    "" ; "" ) ; "0123456789" ) > 0]]></Calculation>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Calculation><![CDATA["quick"]]></Calculation>
        <Script id="9009" name="Daybook Send Waiting"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[$abort]]></Calculation>
      </Step>
      <Step enable="True" id="85" name="Allow User Abort">
        <Set state="True"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not $capture]]></Calculation>
      </Step>
      <Step enable="True" id="86" name="Set Error Capture">
        <Set state="False"/>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Case ( IsEmpty ( $reason ) or $saved = "saved" ; "done" ; "not saved: " & $saved & "; " & $reason )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$result</Name>
      </Step>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[$result]]></Calculation>
      </Step>
    </Script>
    <Script includeInMenu="False" runFullAccess="False" id="9011" name="Daybook Event">
      <Step enable="True" id="1" name="Perform Script">
        <Script id="9003" name="Daybook Now"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( ScriptResult )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$now</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Get ( ScriptParameter )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$event</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Left ( $event ; 1 ) = "{" and Left ( JSONFormatElements ( $event ) ; 1 ) = "{"]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$stop</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONSetElement ( "{}" ; "account" ; Get ( AccountName ) ; JSONString )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$note</Name>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not $stop]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONSetElement ( "{}" ;
    [ "unique_id" ; Get ( UUID ) ; JSONString ] ;
    [ "script_name" ; Get ( ScriptParameter ) ; JSONString ] ;
    [ "host_name" ; Get ( HostName ) ; JSONString ] ;
    [ "file_name" ; Get ( FileName ) ; JSONString ] ;
    [ "start_time" ; $now ; JSONString ] )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$event</Name>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>expected_revision 0 keeps a start that waited from replacing its stop.</Text>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONSetElement ( $event ;
    [ "expected_revision" ; 0 ; JSONNumber ] ;
    [ "notes" ; "[" & $note & "]" ; JSONArray ] )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$body</Name>
      </Step>
      <Step enable="True" id="69" name="Else">
        <Restore state="False"/>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONSetElement ( $event ; "stop_time" ; $now ; JSONString )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$event</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Left ( JSONGetElement ( $event ; "error" ) ; 200 )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$error</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Let ( [
      message = Left ( JSONGetElement ( $event ; "message" ) ; 4000 ) ;
      refused = 0 + Filter ( ExecuteSQL (
        "SELECT COUNT(*) FROM DaybookWaiting WHERE Reason LIKE 'refused%'" ; "" ; "" ) ; "0123456789" ) ;
      n = Case (
        IsEmpty ( $error ) ; $note ;
        $error = 0 ; JSONSetElement ( $note ; "outcome" ; "ok" ; JSONString ) ;
        JSONSetElement ( $note ; [ "outcome" ; "failed" ; JSONString ] ;
          [ "error" ; $error ; Case ( $error = $error + 0 ; JSONNumber ; JSONString ) ] ) ) ;
      n = Case ( IsEmpty ( message ) ; n ; JSONSetElement ( n ; "message" ; message ; JSONString ) ) ;
      n = Case ( refused ; JSONSetElement ( n ; "refused_events" ; refused ; JSONNumber ) ; n )
    ] ;
      Case ( $$DaybookLost ; JSONSetElement ( n ; "lost_events" ; $$DaybookLost ; JSONNumber ) ; n )
    )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$note</Name>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>The caller's notes follow Daybook's. What is no array becomes one note.</Text>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Let ( [
      own = JSONGetElement ( $event ; "notes" ) ;
      kind = Left ( JSONFormatElements ( own ) ; 1 ) ;
      notes = "[" & $note & "]"
    ] ; Case (
      IsEmpty ( own ) or own = "[]" ; notes ;
      kind = "[" ; "[" & $note & "," & Middle ( own ; Position ( own ; "[" ; 1 ; 1 ) + 1 ; Length ( own ) ) ;
      JSONSetElement ( notes ; 1 ; own ; Case ( kind = "{" ; JSONObject ; JSONString ) )
    ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$notes</Name>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>The last stated outcome counts, and a failure must not be overridden.</Text>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[JSONGetElement ( $note ; "outcome" ) = "failed" and
    Position ( JSONGetElement ( $event ; "notes" ) ; "outcome" ; 1 ; 1 )]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Left ( $notes ; Position ( $notes ; "]" ; Length ( $notes ) ; -1 ) - 1 ) & "," & $note & "]"]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$notes</Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[JSONSetElement (
    JSONDeleteElement ( JSONDeleteElement ( $event ; "error" ) ; "message" ) ; "notes" ; $notes ; JSONArray )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$body</Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="1" name="Perform Script">
        <Calculation><![CDATA[$body]]></Calculation>
        <Script id="9010" name="Daybook Record"/>
      </Step>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[Get ( ScriptResult ) <> "done"]]></Calculation>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[Case ( Get ( LastError ) = 0 ; Get ( ScriptResult ) ;
    "cannot run Daybook Record: error " & Get ( LastError ) )]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookLostReason</Name>
      </Step>
      <Step enable="True" id="141" name="Set Variable">
        <Value>
          <Calculation><![CDATA[$$DaybookLost + 1]]></Calculation>
        </Value>
        <Repetition>
          <Calculation><![CDATA[1]]></Calculation>
        </Repetition>
        <Name>$$DaybookLost</Name>
      </Step>
      <Step enable="True" id="70" name="End If"/>
      <Step enable="True" id="68" name="If">
        <Restore state="False"/>
        <Calculation><![CDATA[not $stop]]></Calculation>
      </Step>
      <Step enable="True" id="89" name="# (comment)">
        <Text>The run begins now: the time that the post took is not part of it.</Text>
      </Step>
      <Step enable="True" id="1" name="Perform Script">
        <Script id="9003" name="Daybook Now"/>
      </Step>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[JSONSetElement ( $event ; "start_time" ; Get ( ScriptResult ) ; JSONString )]]></Calculation>
      </Step>
      <Step enable="True" id="125" name="Else If">
        <Restore state="False"/>
        <Calculation><![CDATA[IsEmpty ( $error )]]></Calculation>
      </Step>
      <Step enable="True" id="103" name="Exit Script">
        <Calculation><![CDATA[$event]]></Calculation>
      </Step>
      <Step enable="True" id="70" name="End If"/>
    </Script>
  </Group>
</fmxmlsnippet>
