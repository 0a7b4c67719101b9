using GaleLb.Platform.Credentials;

namespace GaleLb.Platform.Tests.Credentials;

public sealed class ClientTokenTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("\r\n  # comment\r\n secret \r\nsecond")]
    [InlineData("read secret")]
    [InlineData("order\tsecret")]
    [InlineData("group:prod pools:a nodes:fd00::/64 allow:10.0.0.0/8 secret")]
    public void Read_CommentsAndRoles_AreLeftOut(string text)
    {
        File.WriteAllText(_file, text);

        ClientToken.Read(_file).Should().Be("secret");
    }

    [Theory]
    [InlineData("admin secret")]
    [InlineData("group secret")]
    [InlineData("read team:a secret")]
    [InlineData("secret\u007f")]
    public void Read_OtherWordsOrCharacters_AreRefusedWithoutShowingThem(string text)
    {
        File.WriteAllText(_file, text);

        FluentActions.Invoking(() => ClientToken.Read(_file)).Should().Throw<InvalidDataException>()
            .WithMessage($"the token in {_file} is not one word of printable ASCII, or follows an unknown role");
    }
}
