namespace GaleLb.Platform.Tests;

public sealed class AccessAdviceTests
{
    private static readonly UnauthorizedAccessException Denied = new("Access to the path '/a' is denied.", new IOException("EACCES"));

    [Fact]
    public void MessageOf_ErrorThatQuotesADeniedAccess_HasTheRemedy()
    {
        InvalidDataException inner = new($"/a cannot be created: {Denied.Message}", Denied);

        AccessAdvice.MessageOf(new IOException(inner.Message, inner)).Should().Be($"{inner.Message} {AccessAdvice.Remedy}");
    }

    [Fact]
    public void MessageOf_OtherErrorOrOneWithItsOwnRemedy_IsUnchanged()
    {
        AccessAdvice.MessageOf(new IOException("No space left")).Should().Be("No space left");
        AccessAdvice.MessageOf(new InvalidDataException("use chmod 640", Denied)).Should().Be("use chmod 640");
    }
}
