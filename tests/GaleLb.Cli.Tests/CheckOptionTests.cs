using GaleLb.Api;
using GaleLb.Cli.Commands;

namespace GaleLb.Cli.Tests;

public sealed class CheckOptionTests
{
    [Fact]
    public void Read_StepsAndHeaders_AreWrittenAsInTheFile()
    {
        CheckFields? check = CheckOption.Read(
            [
                """steps=[{ send = "A=1\r\n" }, { expect = "+" }, { send_hex = "00" }, { expect_hex = "01" }]""", "headers={ X-A = 'b' }",
                "method=PUT", "query=q", "query_type=MX", "user=u", "password_file=p", "ca_file=a", "cert_file=c", "key_file=k",
            ],
            present: null);

        check.Should().BeEquivalentTo(
            new CheckFields
            {
                Steps = [new(Send: "A=1\r\n"), new(Expect: "+"), new(SendHex: "00"), new(ExpectHex: "01")],
                Headers = new Dictionary<string, string>(StringComparer.Ordinal) { ["X-A"] = "b" },
                Method = "PUT",
                Query = "q",
                QueryType = "MX",
                User = "u",
                PasswordFile = "p",
                CaFile = "a",
                CertFile = "c",
                KeyFile = "k",
            },
            options => options.WithStrictOrdering());
    }

    [Fact]
    public void Read_AnotherTypeOrAnEmptyValue_RemovesFields()
    {
        CheckFields present = new() { Type = "tcp", Port = 6380, Fall = 2, Steps = [new(Send: "{password}")], PasswordFile = "p" };

        CheckOption.Read(["user=u", "type=mysql"], present).Should().Be(new CheckFields
        {
            Type = "mysql",
            Port = 6380,
            Fall = 2,
            User = "u",
        });
        CheckOption.Read(["steps=", "password_file="], present).Should().Be(new CheckFields { Type = "tcp", Port = 6380, Fall = 2 });
    }

    [Theory]
    [InlineData("steps=PING")]
    [InlineData("steps=[{ sent = 'a' }]")]
    [InlineData("steps=[]\nother = 1")]
    [InlineData("headers=A: b")]
    [InlineData("headers={ A = 1 }")]
    public void Read_WrongStepsOrHeaders_ShowsAnExample(string field) =>
        FluentActions.Invoking(() => CheckOption.Read([field], null)).Should().Throw<UsageException>().WithMessage("*as in lb.toml*");

    [Fact]
    public void Read_TheSameTypeAndOtherFields_KeepsTheRest()
    {
        CheckFields present = new() { Type = "https", Path = "/up", Headers = new Dictionary<string, string> { ["A"] = "b" } };
        string[] fields = ["type=https", "port=1", "host=h", "verify=false", "status=204", "expect=ok", "headers=", "rise=2", "fall=3"];

        CheckOption.Read(fields, present).Should()
            .Be(new CheckFields
            {
                Type = "https",
                Port = 1,
                Path = "/up",
                Host = "h",
                Verify = false,
                Status = "204",
                Expect = "ok",
                Rise = 2,
                Fall = 3,
            });
    }

    [Fact]
    public void Read_None_RemovesAllFields() => CheckOption.Read(["none"], new()
    {
        Type = "http",
        Port = 81,
    }).Should().Be(new CheckFields());
}
