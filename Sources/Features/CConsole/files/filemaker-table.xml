<?xml version="1.0" encoding="UTF-8"?>
<fmxmlsnippet type="FMObjectList">
  <BaseTable comment="" name="DaybookWaiting">
    <Field id="1" dataType="Text" fieldType="Normal" name="Event">
      <Comment/>
      <AutoEnter allowEditing="True" constant="False" furigana="False" lookup="False" calculation="False">
        <ConstantData/>
      </AutoEnter>
      <Validation message="False" maxLength="False" valuelist="False" calculation="False" alwaysValidateCalculation="False" type="OnlyDuringDataEntry">
        <NotEmpty value="False"/>
        <Unique value="False"/>
        <Existing value="False"/>
        <StrictValidation value="False"/>
      </Validation>
      <Storage autoIndex="True" index="None" indexLanguage="English" global="False" maxRepetition="1"/>
    </Field>
    <Field id="2" dataType="Text" fieldType="Normal" name="Reason">
      <Comment/>
      <AutoEnter allowEditing="True" constant="False" furigana="False" lookup="False" calculation="False">
        <ConstantData/>
      </AutoEnter>
      <Validation message="False" maxLength="False" valuelist="False" calculation="False" alwaysValidateCalculation="False" type="OnlyDuringDataEntry">
        <NotEmpty value="False"/>
        <Unique value="False"/>
        <Existing value="False"/>
        <StrictValidation value="False"/>
      </Validation>
      <Storage autoIndex="True" index="None" indexLanguage="English" global="False" maxRepetition="1"/>
    </Field>
    <Field id="3" dataType="TimeStamp" fieldType="Normal" name="Since">
      <Comment/>
      <AutoEnter allowEditing="True" value="CreationTimeStamp" constant="False" furigana="False" lookup="False" calculation="False">
        <ConstantData/>
      </AutoEnter>
      <Validation message="False" maxLength="False" valuelist="False" calculation="False" alwaysValidateCalculation="False" type="OnlyDuringDataEntry">
        <NotEmpty value="False"/>
        <Unique value="False"/>
        <Existing value="False"/>
        <StrictValidation value="False"/>
      </Validation>
      <Storage autoIndex="True" index="None" indexLanguage="English" global="False" maxRepetition="1"/>
    </Field>
    <Field id="4" dataType="Number" fieldType="Normal" name="FailedAt">
      <Comment/>
      <AutoEnter allowEditing="True" constant="False" furigana="False" lookup="False" calculation="False">
        <ConstantData/>
      </AutoEnter>
      <Validation message="False" maxLength="False" valuelist="False" calculation="False" alwaysValidateCalculation="False" type="OnlyDuringDataEntry">
        <NotEmpty value="False"/>
        <Unique value="False"/>
        <Existing value="False"/>
        <StrictValidation value="False"/>
      </Validation>
      <Storage autoIndex="True" index="None" indexLanguage="English" global="False" maxRepetition="1"/>
    </Field>
  </BaseTable>
</fmxmlsnippet>
