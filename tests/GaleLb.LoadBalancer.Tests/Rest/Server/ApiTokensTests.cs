using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Runtime;

namespace GaleLb.LoadBalancer.Tests.Rest.Server;

public sealed class ApiTokensTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Fact]
    public void Load_LinesWithAndWithoutRoles_KnowsEachTokensRole()
    {
        ApiTokens tokens = Load(
            "# monitoring\nread watcher-1\n\n  order  operator-1  \nbare-1\nread sharp#1 # a comment\norder operator-2\t#another\n  # one "
            + "more\n");

        tokens.RoleOf("watcher-1").Should().Be(ApiRole.Read);
        tokens.RoleOf("operator-1").Should().Be(ApiRole.Write);
        tokens.RoleOf("bare-1").Should().Be(ApiRole.Write);
        tokens.RoleOf("sharp#1").Should().Be(ApiRole.Read);
        tokens.RoleOf("operator-2").Should().Be(ApiRole.Write);
        tokens.RoleOf("watcher").Should().BeNull();
        tokens.RoleOf("").Should().BeNull();
        tokens.RoleOf("read watcher-1").Should().BeNull();
    }

    [Fact]
    public void Load_OptionsOfAGroup_CanHaveAnyOrder()
    {
        ApiTokens tokens = Load("group:a allow:local nodes:10.0.0.0/8,fd00::/64 pools:p,q all\ngroup:a nodes:a-token");

        GroupScope scope = tokens.GroupOf("all")!;
        (scope.Name, scope.Targets.AllowsLocal, string.Join(' ', scope.Pools!), string.Join(' ', scope.Targets.Networks))
            .Should().Be(("a", true, "p q", "10.0.0.0/8 fd00::/64"));
        tokens.GroupOf("nodes:a-token").Should().Be(new GroupScope("a"));
    }

    [Theory]
    [InlineData("good\nwrite secret", 2)]
    [InlineData("read secret more", 1)]
    [InlineData("# x\n\nread", 3)]
    [InlineData("secr\u00e9t", 1)]
    [InlineData("secret\nread secret", 2)]
    [InlineData("group:a allow:local", 1)]
    [InlineData("group:a nodes:10.0.0.0/8", 1)]
    [InlineData("group:a nodes: secret", 1)]
    [InlineData("group:a nodes:secret more", 1)]
    [InlineData("group:a nodes:10.0.0.1/8 secret", 1)]
    [InlineData("group:a nodes:10.0.0.0/33 secret", 1)]
    [InlineData("group:a nodes:2001:db8::/0 secret", 1)]
    [InlineData("group:a nodes:10.0.0.0/8,10.1/16 secret", 1)]
    [InlineData("group:a nodes:10.0.0.0/8 nodes:11.0.0.0/8 secret", 1)]
    [InlineData("group:a pools:a pools:b secret", 1)]
    [InlineData("group:a allow:all secret", 1)]
    [InlineData("group:a allow:all allow:local secret", 1)]
    [InlineData("group:a allow:local allow:local secret", 1)]
    [InlineData("group:a nodes:0.0.0.0/x secret", 1)]
    [InlineData("group:a/b secret", 1)]
    [InlineData("group: secret", 1)]
    [InlineData("order allow:local secret", 1)]
    [InlineData("secret\u0001", 1)]
    public void Load_BadLine_NamesFileAndLineAndNeverTheToken(string content, int line)
    {
        Action load = () => Load(content);

        load.Should().Throw<StartException>().Which.Message
            .Should().StartWith($"{_path}:{line}: ").And.NotContain("secret").And.NotContain("secr\u00e9t");
    }

    [Fact]
    public void Load_GroupTokenInBase64_IsNoOption() => Load("group:a Zm9v/YmFy+w==").GroupOf("Zm9v/YmFy+w==")!.Name.Should().Be("a");

    [Fact]
    public void Load_MoreNetworksThanASourceCanStore_NamesTheLimit()
    {
        static string Line(int count) => $"group:a nodes:{string.Join(',', Enumerable.Range(0, count).Select(n => $"10.{n}.0.0/16"))} t";

        Load(Line(128)).GroupOf("t")!.Targets.Networks.Should().HaveCount(128);
        Assert.Throws<StartException>(() => Load(Line(129))).Message.Should().EndWith("at most 128 networks expected, not 129");
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n# only words\n")]
    public void Load_WithoutToken_NamesTheFile(string content)
    {
        Action load = () => Load(content);

        load.Should().Throw<StartException>().WithMessage($"{_path}: *no token*");
    }

    [Fact]
    public void Load_MissingFile_NamesIt()
    {
        Action load = () => ApiTokens.Load("/nonexistent/tokens");

        load.Should().Throw<StartException>().WithMessage("/nonexistent/tokens: *");
    }

    private ApiTokens Load(string content)
    {
        File.WriteAllText(_path, content);
        return ApiTokens.Load(_path);
    }
}
