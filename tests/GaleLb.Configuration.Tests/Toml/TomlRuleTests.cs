using System.Text;
using System.Text.Json.Nodes;
using GaleLb.Configuration.Toml;

namespace GaleLb.Configuration.Tests.Toml;

/// <summary>Tests the values of valid documents, and the position and message of each kind of error.</summary>
public sealed class TomlRuleTests
{
    /// <summary>A valid document, and its values as plain JSON.</summary>
    [Theory]
    [InlineData("", "{}")]
    [InlineData("\uFEFFa = 1", """{"a":1}""")]
    [InlineData("\uFEFF", "{}")]
    [InlineData("a=1\r\nb=2", """{"a":1,"b":2}""")]
    [InlineData("\t a\t=\t1\t#\tc", """{"a":1}""")]
    [InlineData("# é \U0001F600\n", "{}")]
    [InlineData("1234 = 'a'\n-_ = 'b'", """{"1234":"a","-_":"b"}""")]
    [InlineData("10.20 = 'x'", """{"10":{"20":"x"}}""")]
    [InlineData("'a.b' . \"c d\" .e = 1", """{"a.b":{"c d":{"e":1}}}""")]
    [InlineData("\"\" = 1\n[x]\n'' = 2", """{"":1,"x":{"":2}}""")]
    [InlineData("\"\\u00e9\" = 1\n\"e\\u0301\" = 2", "{\"é\":1,\"e\u0301\":2}")]
    [InlineData("a.b = 1\na.c.d = 2\na.c.e = 3", """{"a":{"b":1,"c":{"d":2,"e":3}}}""")]
    [InlineData("a.b = 1\nx = 2\na.c = 3", """{"a":{"b":1,"c":3},"x":2}""")]
    [InlineData("[ a . \"b\" ]\nc = 1", """{"a":{"b":{"c":1}}}""")]
    [InlineData("[a.b.c]\nx = 1\n[a]\ny = 2\n[a.b]\nz = 3", """{"a":{"b":{"c":{"x":1},"z":3},"y":2}}""")]
    [InlineData("[a]\nb.c = 1\n[a.b.d]\nx = 2", """{"a":{"b":{"c":1,"d":{"x":2}}}}""")]
    [InlineData("[a.b.c]\nx = 1\n[a]\nb.y = 2", """{"a":{"b":{"c":{"x":1},"y":2}}}""")]
    [InlineData("[[a]]\n[[a]]\nb = 1\n[a.c]\nd = 2\n[[a.e]]\n[[a.e]]", """{"a":[{},{"b":1,"c":{"d":2},"e":[{},{}]}]}""")]
    [InlineData("[[a.b]]\n[a]\nc = 1", """{"a":{"b":[{}],"c":1}}""")]
    [InlineData("[[a]]\nb.c = 1\n[[a]]\nb.c = 2", """{"a":[{"b":{"c":1}},{"b":{"c":2}}]}""")]
    [InlineData("[[ a ]]", """{"a":[{}]}""")]
    [InlineData("a = [ 1, 'x', [2.5], {b = 1}, true, ]", """{"a":[1,"x",[2.5],{"b":1},true]}""")]
    [InlineData("a = [ # c\n 1 # d\n , # e\n # f\n 2\n]", """{"a":[1,2]}""")]
    [InlineData("a = [\r\n\r\n]", """{"a":[]}""")]
    [InlineData("a = {}\nb = { }", """{"a":{},"b":{}}""")]
    [InlineData("a = {b.c = 1, b.d = 2, 'e' = [\n1,\n]}", """{"a":{"b":{"c":1,"d":2},"e":[1]}}""")]
    [InlineData("a = +0\nb = -0\nc = +99\nd = 1_0_0", """{"a":0,"b":0,"c":99,"d":100}""")]
    [InlineData("a = 9223372036854775807\nb = -9223372036854775808", """{"a":9223372036854775807,"b":-9223372036854775808}""")]
    [InlineData(
        "a = 0x7FFF_ffff_FFFF_ffff\nb = 0o777777777777777777777\nc = 0b1", """{"a":9223372036854775807,"b":9223372036854775807,"c":1}""")]
    [InlineData("a = 0x00\nb = 0o007\nc = 0xab_CD", """{"a":0,"b":7,"c":43981}""")]
    [InlineData(
        "a = 1e06\nb = 1E+2\nc = -2E-2\nd = 6.5e1_0\ne = 0e0\nf = -0.0",
        """{"a":1000000.0,"b":100.0,"c":-0.02,"d":65000000000.0,"e":0.0,"f":-0.0}""")]
    [InlineData("a = 1_0.0_1", """{"a":10.01}""")]
    [InlineData("a = \"\\b\\t\\n\\f\\r\\\"\\\\\\u0041\\U0001F600\"", "{\"a\":\"\\b\\t\\n\\f\\r\\\"\\\\A\U0001F600\"}")]
    [InlineData("a = \"\t\u0080\uFFFF\"", "{\"a\":\"\\t\u0080\uFFFF\"}")]
    [InlineData("a = 'C:\\x'\nb = ''", """{"a":"C:\\x","b":""}""")]
    [InlineData("a = \"\"\"\nx\ny\"\"\"", """{"a":"x\ny"}""")]
    [InlineData("a = \"\"\"\r\nx\"\"\"", """{"a":"x"}""")]
    [InlineData("a = \"\"\"\n\nx\"\"\"", """{"a":"\nx"}""")]
    [InlineData("a = \"\"\"x \\\n   y \\  \r\n\n\t z\"\"\"", """{"a":"x y z"}""")]
    [InlineData("a = \"\"\"x\\\n\"\"\"", """{"a":"x"}""")]
    [InlineData("a = \"\"\"x\\\\\ny\"\"\"", """{"a":"x\\\ny"}""")]
    [InlineData("a = \"\"\"\"\"\"\nb = ''''''", """{"a":"","b":""}""")]
    [InlineData("a = \"\"\"\"x\"\"\"\"\nb = \"\"\"\"\"x\"\"\"\"\"", """{"a":"\"x\"","b":"\"\"x\"\""}""")]
    [InlineData("a = ''''x''''\nb = '''''x'''''", """{"a":"'x'","b":"''x''"}""")]
    [InlineData("a = \"\"\"\"\"\"\"\"", """{"a":"\"\""}""")]
    [InlineData("a = '''x\r\ny'''", """{"a":"x\r\ny"}""")]
    [InlineData("a = '''\nx\\\n'y''''", """{"a":"x\\\n'y'"}""")]
    [InlineData("a = true\nb = false\ntrue = 1\ninf = 2\nnan.x = 3", """{"a":true,"b":false,"true":1,"inf":2,"nan":{"x":3}}""")]
    [InlineData("2031-08-19 = 1", """{"2031-08-19":1}""")]
    [InlineData("a = {\nb = 1\n}", """{"a":{"b":1}}""")]
    [InlineData("a = {b = 1,}", """{"a":{"b":1}}""")]
    [InlineData("a = { # c\n # d\n b = 1 # e\n , # f\r\n c.d = 2, # g\n}", """{"a":{"b":1,"c":{"d":2}}}""")]
    [InlineData("a = {\n}", """{"a":{}}""")]
    [InlineData("a = {\n\n# nothing\n\n}", """{"a":{}}""")]
    [InlineData("a = \"\\e[0m\\x41\\xff\\x00\"", """{"a":"\u001b[0mA\u00ff\u0000"}""")]
    [InlineData("a = \"\"\"\\x41\\e\"\"\"", """{"a":"A\u001b"}""")]
    [InlineData("a = \"\"\"x \\  \ny\"\"\"", """{"a":"x y"}""")]
    public void Read_ValidDocument_GivesItsValues(string document, string json)
    {
        TomlTable table = TomlReader.Read(Encoding.UTF8.GetBytes(document));

        JsonNode.DeepEquals(Plain(table), JsonNode.Parse(json)).Should().BeTrue($"it gave {Plain(table).ToJsonString()}");
    }

    /// <summary>No configuration key accepts such a value, but the error message names its type.</summary>
    [Theory]
    [InlineData("2031-08-19T07:32:00Z", "a date-time")]
    [InlineData("2031-08-19t00:32:00.5-07:00", "a date-time")]
    [InlineData("2031-08-19 07:32", "a local date-time")]
    [InlineData("2031-08-19 # at 07:32", "a date")]
    [InlineData("07:32:00", "a time")]
    public void Read_DateOrTime_KnowsItsType(string written, string expected) =>
        TomlReader.Read(Encoding.UTF8.GetBytes($"a = {written}")).Entries[0].Value.TypeName.Should().Be(expected);

    [Theory]
    [InlineData("+inf", "inf")]
    [InlineData("-inf", "-inf")]
    [InlineData("-nan", "nan")]
    [InlineData("2_5e-2", "0.25")]
    [InlineData("2031-08-19", "2031-08-19")]
    [InlineData("2031-08-19 14:05:09", "2031-08-19T14:05:09")]
    public void Read_ValueThatNoKeyAccepts_HasATextForMessages(string written, string expected) =>
        TomlReader.Read(Encoding.UTF8.GetBytes($"a = {written}")).Entries[0].Value.Display.Should().Be(expected);

    /// <summary>Invalid documents, the position of the error, and a part of the message.</summary>
    [Theory]
    [InlineData("a", "1:2", "expected = after the key, found the end of the file")]
    [InlineData("a = ", "1:5", "a: expected a value, found the end of the file")]
    [InlineData("a =\n1", "1:4", "a: expected a value, found the end of the line")]
    [InlineData("= 1", "1:1", "expected a key")]
    [InlineData("a = 1 b = 2", "1:7", "expected the end of the line, found 'b'")]
    [InlineData("a = 1,", "1:6", "expected the end of the line, found ','")]
    [InlineData("a b = 1", "1:3", "expected = after the key, found 'b'")]
    [InlineData("a. = 1", "1:4", "expected a key")]
    [InlineData(".a = 1", "1:1", "expected a key")]
    [InlineData("a..b = 1", "1:3", "expected a key")]
    [InlineData("é = 1", "1:1", "expected a key")]
    [InlineData("\"a\nb\" = 1", "1:1", "the string is not closed")]
    [InlineData("\"\"\"a\"\"\" = 1", "1:3", "expected = after the key")]
    [InlineData("'''a''' = 1", "1:3", "expected = after the key")]
    [InlineData("a = 1\na = 2", "2:1", "a: already defined on line 1")]
    [InlineData("a = 1\n'a' = 2", "2:1", "a: already defined on line 1")]
    [InlineData("ip = 1\n\"\\u0069p\" = 2", "2:1", "ip: already defined on line 1")]
    [InlineData("'' = 1\n\"\" = 2", "2:1", "\"\": already defined on line 1")]
    [InlineData("['my pool']\n[ \"my pool\" ]", "2:3", "\"my pool\": already defined on line 1 as a table")]
    [InlineData("[[nodes]]\nip = 1\n[[nodes]]\nip = 2\nip = 3", "5:1", "nodes.ip: already defined on line 4")]
    [InlineData("[[nodes]]\n[nodes.tls]\n[nodes.tls]", "3:8", "nodes.tls: already defined on line 2 as a table")]
    [InlineData("[pool.web]\n[pool]\n[pool]", "3:2", "pool: already defined")]
    [InlineData("[pool.web.tls]\n[pool]\nweb.port = 1\n[pool.web]", "4:7", "pool.web: already defined")]
    [InlineData("nodes = [{ip = 1}, {ip = 2, ip = 3}]", "1:29", "nodes.ip: already defined on line 1")]
    [InlineData("check = {tls = {on = true}}\n[check.tls.more]", "2:2", "check: is an inline table (line 1)")]
    [InlineData("port = 80\n[[port.more]]", "2:3", "port: is an integer (line 1); expected a table")]
    [InlineData("port = 80\n[[port]]", "2:3", "port: already defined on line 1 as an integer; [[ ]] cannot add to it")]
    [InlineData("\"my\\ pool\" = 1", "1:1", "a backslash stands before white space")]
    [InlineData("a = 1\na.b = 2", "2:1", "a: already defined on line 1 as an integer; a dotted key cannot add to it")]
    [InlineData("a.b = 1\na = 2", "2:1", "a: already defined on line 1")]
    [InlineData("a.b = 1\n[a]", "2:2", "a: already defined on line 1 as a table")]
    [InlineData("[a]\nb.c = 1\n[a.b]", "3:4", "a.b: already defined on line 2 as a table")]
    [InlineData("[a]\nb.c.d = 1\n[a.b.c]", "3:6", "a.b.c: already defined")]
    [InlineData("[a]\n[a]", "2:2", "a: already defined on line 1 as a table; expected every table once")]
    [InlineData("[a]\nb = 1\n[a.b]", "3:4", "a.b: already defined on line 2 as an integer")]
    [InlineData("[a]\nb = 1\n[a.b.c]", "3:4", "a.b: is an integer (line 2); expected a table")]
    [InlineData("a = [1]\n[a.b]", "2:2", "a: is an array (line 1); expected a table")]
    [InlineData("a = []\n[[a]]", "2:3", "a: already defined on line 1 as an array written in full")]
    [InlineData("a = [{}]\n[[a]]", "2:3", "a: already defined")]
    [InlineData("[[a]]\n[a]", "2:2", "a: already defined on line 1 as an array")]
    [InlineData("[a]\n[[a]]", "2:3", "a: already defined on line 1 as a table; [[ ]] cannot add to it")]
    [InlineData("[a.b]\n[[a]]", "2:3", "a: already defined")]
    [InlineData("[[a]]\n[a.b]\n[[a.b]]", "3:5", "a.b: already defined")]
    [InlineData("[[a]]\n[[a.b]]\n[a.b]", "3:4", "a.b: already defined")]
    [InlineData("[a.b]\nx = 1\n[a]\nb.y = 2", "4:1", "a.b: already defined on line 1 as a table; a dotted key cannot add to it")]
    [InlineData("[[a.b]]\n[a]\nb.y = 2", "3:1", "a.b: already defined on line 1 as an array")]
    [InlineData("a = {}\n[a]", "2:2", "a: already defined")]
    [InlineData("a = {}\n[a.b]", "2:2", "a: is an inline table (line 1); nothing can be added to it")]
    [InlineData("a = {}\na.b = 1", "2:1", "a: already defined on line 1 as an inline table")]
    [InlineData("a = {b = {}, b.c = 1}", "1:14", "a.b: already defined on line 1 as an inline table")]
    [InlineData("a = {b.c = 1, b = 2}", "1:15", "a.b: already defined")]
    [InlineData("a = {b = 1, b = 2}", "1:13", "a.b: already defined")]
    [InlineData("a.b = {c = 1}\na.b.d = 2", "2:3", "a.b: already defined on line 1 as an inline table")]
    [InlineData("a = [{b = 1}]\n[a.c]", "2:2", "a: is an array")]
    [InlineData("[", "1:2", "expected a key")]
    [InlineData("[]", "1:2", "expected a key")]
    [InlineData("[a", "1:3", "expected ] to close the header")]
    [InlineData("[a]]", "1:3", "expected the end of the line after ]")]
    [InlineData("[[a]", "1:4", "expected ]] to close the header")]
    [InlineData("[[a] ]", "1:4", "expected ]] to close the header")]
    [InlineData("[ [a]]", "1:3", "expected a key")]
    [InlineData("[a\n]", "1:3", "expected ] to close")]
    [InlineData("[a] b = 1", "1:5", "expected the end of the line")]
    [InlineData("[a.]", "1:4", "expected a key")]
    [InlineData("a = [", "1:6", "expected a value, found the end of the file")]
    [InlineData("a = [1", "1:7", "expected , or ] in the array")]
    [InlineData("a = [1 2]", "1:8", "expected , or ]")]
    [InlineData("a = [,]", "1:6", "expected a value, found ','")]
    [InlineData("a = [1,,2]", "1:8", "expected a value, found ','")]
    [InlineData("a = {", "1:6", "found the end of the file")]
    [InlineData("a = {b = 1", "1:11", "expected one comma between keys, or } at the end of the inline table, found the end of the file")]
    [InlineData("a = {,}", "1:6", "expected one comma")]
    [InlineData("a = {b = 1,,}", "1:12", "expected one comma")]
    [InlineData("a = {b}", "1:7", "expected = after the key")]
    [InlineData("a = {b = 1 c = 2}", "1:12", "expected one comma")]
    [InlineData("a = {b\n= 1}", "1:7", "expected = after the key")]
    [InlineData("a = 0x8000000000000000", "1:5", "is too large")]
    [InlineData("a = TRUE", "1:5", "TRUE is not a value; expected true")]
    [InlineData("a = \"", "1:5", "expected a quotation mark before the end of the file")]
    [InlineData("a = \"x\ny\"", "1:5", "expected a quotation mark before the end of the line")]
    [InlineData("a = 'x\ny'", "1:5", "expected a quotation mark before the end of the line")]
    [InlineData("a = \"x\u0001\"", "1:7", "control character U+0001")]
    [InlineData("a = \"x\u007F\"", "1:7", "control character U+007F")]
    [InlineData("a = '\u0000'", "1:6", "control character U+0000")]
    [InlineData("a = \"\"\"x\u0000\"\"\"", "1:9", "control character U+0000")]
    [InlineData("a = '''x\u001F'''", "1:9", "control character U+001F")]
    [InlineData("# \u0000", "1:3", "control character U+0000")]
    [InlineData("# \u007F", "1:3", "control character U+007F")]
    [InlineData("a = 1 # \u0008", "1:9", "control character U+0008")]
    [InlineData("a = 1\rb = 2", "1:6", "carriage return stands alone")]
    [InlineData("# x\r# y", "1:4", "carriage return stands alone")]
    [InlineData("\r", "1:1", "carriage return stands alone")]
    [InlineData("a = \"\"\"x\ry\"\"\"", "1:9", "carriage return stands alone")]
    [InlineData("a = '''x\ry'''", "1:9", "carriage return stands alone")]
    [InlineData("a = \"\"\"x \\\r y\"\"\"", "1:11", "carriage return stands alone")]
    [InlineData("a = [1,\r2]", "1:8", "carriage return stands alone")]
    [InlineData("a\u000B = 1", "1:2", "control character U+000B")]
    [InlineData("a\u00A0= 1", "1:2", "found U+00A0")]
    [InlineData("a = \"\\q\"", "1:6", "\\q is no escape")]
    [InlineData("a = \"\\/\"", "1:6", "\\/ is no escape")]
    [InlineData("a = \"\\", "1:5", "expected a quotation mark before the end of the file")]
    [InlineData("a = \"\\ \"", "1:5", "a backslash stands before white space")]
    [InlineData("a = \"\"\"\\ x\"\"\"", "1:5", "a backslash stands before white space")]
    [InlineData("a = \"\\u123\"", "1:6", "\\u123 is no escape")]
    [InlineData("a = \"\\u12G4\"", "1:6", "\\u12G4 is no escape")]
    [InlineData("a = \"\\uD800\"", "1:6", "\\uD800 is no escape")]
    [InlineData("a = \"\\uDFFF\"", "1:6", "\\uDFFF is no escape")]
    [InlineData("a = \"\\U00110000\"", "1:6", "\\U00110000 is no escape")]
    [InlineData("a = \"\\UFFFFFFFF\"", "1:6", "\\UFFFFFFFF is no escape")]
    [InlineData("a = \"\\U0001F60\"", "1:6", "\\U0001F60 is no escape")]
    [InlineData("a = \"\"\"x", "1:5", "expected a quotation mark before the end of the file")]
    [InlineData("a = '''x''", "1:5", "expected a quotation mark before the end of the file")]
    [InlineData("a = \"\"\"x\"\"\"\"\"\"", "1:14", "expected the end of the line")]
    [InlineData("a = ''''''''''''", "1:13", "expected the end of the line")]
    [InlineData("a = 2031-08-19  07:32:00", "1:17", "expected the end of the line")]
    [InlineData("\uFEFF\uFEFFa = 1", "1:1", "expected a key")]
    [InlineData("a = 1\n\uFEFFb = 2", "2:1", "expected a key")]
    [InlineData("[a]\nb = 1\nc = 2\n[a.b]", "4:4", "a.b: already defined on line 2 as an integer")]
    [InlineData("[a]\nb.c = 1\nd = 2\n[a.b]", "4:4", "a.b: already defined on line 2 as a table")]
    [InlineData("a = {b = 5s}", "1:10", "a.b: 5s is not a value; expected a string in quotation marks")]
    [InlineData("a = \"x\\\ty\"", "1:5", "a backslash stands before white space")]
    [InlineData("a = \"x\\\ny\"", "1:5", "a backslash stands before white space")]
    [InlineData("a\u0000 \u0000=\u0000", "1:2", "may be in UTF-16")]
    [InlineData("a = \"escape\" \"", "1:14", "expected the end of the line, found '\"'")]
    public void Read_InvalidDocument_ReportsAnErrorThere(string document, string position, string words)
    {
        Action read = () => TomlReader.Read(Encoding.UTF8.GetBytes(document));

        TomlException refusal = read.Should().Throw<TomlException>().Which;
        refusal.Position.ToString().Should().Be(position);
        refusal.Message.Should().Contain(words).And.NotContain("\n");
    }

    /// <summary>Tries each control character and each byte above 127 in place of the @.</summary>
    [Theory]
    [InlineData("@port = 80")]
    [InlineData("port = 80@ ")]
    [InlineData("port = 80 # web@ only")]
    [InlineData("\"po@rt\" = 80")]
    [InlineData("['po@ol']")]
    [InlineData("name = \"w@eb\"")]
    [InlineData("name = 'w@eb'")]
    [InlineData("name = \"\"\"w@eb\"\"\"")]
    [InlineData("name = '''w@eb'''")]
    [InlineData("ports = [80,@ 443]")]
    public void Read_ByteThatIsNoText_IsRefusedAtItsPosition(string line)
    {
        byte[] document = Encoding.UTF8.GetBytes($"first = 1\n{line}\n");
        int at = Array.IndexOf(document, (byte)'@');
        foreach (int value in Enumerable.Range(0, 256).Where(value => value is (< ' ' and not '\t' and not '\n') or >= 0x7F))
        {
            document[at] = (byte)value;

            Action read = () => TomlReader.Read(document);

            TomlException refusal = read.Should().Throw<TomlException>().Which;
            refusal.Position.Should().Be(new TomlPosition(2, line.IndexOf('@', StringComparison.Ordinal) + 1));
            refusal.Detail.Should().Contain(value == '\r' ? "carriage return" : value > 0x7F ? $"0x{value:X2}" : $"U+{value:X4}");
        }
    }

    public static TheoryData<string> NoValues =>
    [
        "01", "-01", "00", "0_0", "1__0", "1_", "_1", "+", "++1", "+-1", "9223372036854775808", "-9223372036854775809",
        "0xFFFFFFFFFFFFFFFFF", "0o1000000000000000000000", "0x", "0x_1", "0x1_", "0x1__2", "0o8", "0b2", "0xg", "+0x1", "0X1", "0x1.5",
        "1.", ".1", "-.1", "1.e1", "1._1", "1_.1", "1.1_", "01.5", "1e", "1e_1", "1e1.5", "1.2.3", "Inf", "+NaN", "infinity", "truer",
        "hello", "é", "5s", "2031-08-19T", "2031-5-27", "2031-08-191", "2031-08-19X07:32:00", "2031-08-19T07:32:00+0700",
        "2031-08-19T07:32:00+24:00", "2031-08-19T07:32:00+07:60", "2031-08-19T07:32:00Z1", "2031-08-19T07:32:00.",
        "2031-08-19T07:32:00.Z", "2031-08-19T24:00:00", "2031-08-19T07:60:00", "2031-08-19T07:32:61", "2031-00-27", "2031-13-27",
        "2031-05-00", "2031-04-31", "2023-02-29", "1900-02-29", "07:32:00Z", "7:32:00", "07:3:00", "07:32:00.", "12345-01-01",
        "10.0.0.1", "/var/lib", "$HOME", "“eth0”", "yes",
    ];

    [Theory]
    [MemberData(nameof(NoValues))]
    public void Read_WordThatIsNoValue_IsNamedWhole(string word)
    {
        foreach (string document in new[] { $"a = {word}", $"a = [{word}, 1]", $"a = {{b = {word}}}" })
        {
            Action read = () => TomlReader.Read(Encoding.UTF8.GetBytes(document));

            TomlException refusal = read.Should().Throw<TomlException>(document).Which;
            refusal.Position.Should().Be(new TomlPosition(1, document.IndexOf(word, StringComparison.Ordinal) + 1), document);
            refusal.Detail.Should().StartWith($"{word} is not a value; expected a string in quotation marks", document);
        }
    }

    /// <summary>The hash codes of strings differ between processes, so the result must not depend on them.</summary>
    [Fact]
    public void Read_KeysWithEqualHashCodes_AreTwoKeys()
    {
        Dictionary<int, string> byHash = [];
        string first, second;
        for (int i = 0; ; i++)
        {
            second = $"k{i}";
            if (!byHash.TryAdd(second.GetHashCode(StringComparison.Ordinal), second))
            {
                first = byHash[second.GetHashCode(StringComparison.Ordinal)];
                break;
            }
        }

        TomlReader.Read(Encoding.UTF8.GetBytes($"{first} = 1\n{second} = 2")).Entries.Select(e => e.Key).Should().Equal(first, second);
    }

    [Theory]
    [InlineData(new byte[] { 0x61, 0x3D, 0x22, 0xC3, 0x28, 0x22 }, "1:4", "0xC3")]
    [InlineData(new byte[] { 0x23, 0x0A, 0x23, 0x20, 0xFF }, "2:3", "0xFF")]
    [InlineData(new byte[] { 0x23, 0xC0, 0x80 }, "1:2", "0xC0")]
    [InlineData(new byte[] { 0x23, 0xED, 0xA0, 0x80 }, "1:2", "0xED")]
    [InlineData(new byte[] { 0x23, 0xF4, 0x90, 0x80, 0x80 }, "1:2", "0xF4")]
    [InlineData(new byte[] { 0x23, 0xE2, 0x82 }, "1:2", "0xE2")]
    [InlineData(new byte[] { 0x23, 0xF8, 0x88, 0x80, 0x80, 0x80 }, "1:2", "0xF8")]
    [InlineData(new byte[] { 0xFF, 0xFE, 0x61, 0x00 }, "1:1", "UTF-16")]
    [InlineData(new byte[] { 0xFE, 0xFF, 0x00, 0x61 }, "1:1", "UTF-16")]
    public void Read_BytesThatAreNotUtf8_AreRefusedAtTheirPlace(byte[] document, string position, string words)
    {
        Action read = () => TomlReader.Read(document);

        TomlException refusal = read.Should().Throw<TomlException>().Which;
        refusal.Position.ToString().Should().Be(position);
        refusal.Message.Should().Contain(words).And.Contain("UTF-8");
    }

    [Fact]
    public void Read_Values_KnowTheirPlaces()
    {
        TomlTable table = TomlReader.Read("'é' = 1\n[\"\U0001F600\".x]\n  key . sub = [ 'a',\n 'b' ]\n"u8);

        table.Entries[0].Position.Should().Be(new TomlPosition(1, 1));
        table.Entries[0].Value.Position.Should().Be(new TomlPosition(1, 7));
        TomlTable smile = (TomlTable)table.Entries[1].Value;
        smile.Entries[0].Position.Should().Be(new TomlPosition(2, 6));
        TomlTable x = (TomlTable)smile.Entries[0].Value;
        x.Position.Should().Be(new TomlPosition(2, 1));
        TomlTable key = (TomlTable)x.Entries[0].Value;
        key.Entries[0].Position.Should().Be(new TomlPosition(3, 9));
        ((TomlArray)key.Entries[0].Value).Items.Select(i => i.Position)
            .Should().Equal(new TomlPosition(3, 17), new TomlPosition(4, 2));
    }

    private static JsonNode Plain(TomlValue value) => value switch
    {
        TomlTable table => new JsonObject(table.Entries.Select(e => KeyValuePair.Create<string, JsonNode?>(e.Key, Plain(e.Value)))),
        TomlArray array => new JsonArray([.. array.Items.Select(Plain)]),
        TomlString text => JsonValue.Create(text.Value),
        TomlInteger integer => JsonValue.Create(integer.Value),
        TomlFloat number => JsonNode.Parse(number.Value.ToString(Math.Abs(number.Value) % 1 == 0 ? "F1" : "R", null))!,
        TomlBoolean boolean => JsonValue.Create(boolean.Value),
        _ => throw new ArgumentException(value.TypeName, nameof(value)),
    };
}
