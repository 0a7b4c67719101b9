using GaleLb.Api;
using GaleLb.State.Texts;

namespace GaleLb.LoadBalancer.Tests.Rest;

public sealed class ApiPhrasesTests
{
    [Theory]
    [InlineData(TextCode.NothingToChange, ApiPhrases.NothingToChange)]
    [InlineData(TextCode.AlreadyDraining, ApiPhrases.AlreadyDraining)]
    [InlineData(TextCode.NotDraining, ApiPhrases.NotDraining)]
    public void Text_OfACommandWithoutEffect_IsWhatGalectlRecognizes(TextCode code, string phrase) =>
        new StateText(code).ToString().Should().Be(phrase);

    [Theory]
    [InlineData(ApiPhrases.BodyName, "body")]
    [InlineData(ApiPhrases.LacksAssignment, "addresses expected that are assigned to the group")]
    public void Phrase_ThatReleasedClientsRead_IsUnchanged(string phrase, string released) => phrase.Should().Be(released);
}
