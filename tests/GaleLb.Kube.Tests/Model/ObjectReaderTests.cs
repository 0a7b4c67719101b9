using System.Text.Json;
using GaleLb.Kube.Connecting;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Tests.Model;

public sealed class ObjectReaderTests
{
    [Theory]
    [InlineData("service.beta.kubernetes.io/load-balancer-source-ranges", "\"10.0.0.0/8\"", "10.0.0.0/8")]
    [InlineData("node.kubernetes.io/exclude-from-external-load-balancers", "null", "")]
    [InlineData("galelb.io/pool", "\"public\"", "public")]
    [InlineData("example.com/pool", "\"public\"", null)]
    public void Read_Annotation_IsKeptIfGaleKubeUsesIt(string key, string value, string? kept)
    {
        Service service = Read($$"""{"metadata": {"annotations": {"galelb.io/forwarding": "l4", "{{key}}": {{value}} } } }""");

        service.Fault.Should().BeNull();
        service.Metadata.Annotations.GetValueOrDefault(key).Should().Be(kept);
    }

    [Theory]
    [InlineData("""{"other": 7}""")]
    [InlineData("[]")]
    public void Read_AnnotationsThatAreNoTexts_AreAFault(string annotations)
    {
        Service service = Read($$"""{"metadata": {"annotations": {{annotations}} } }""");

        service.Fault.Should().StartWith("metadata.annotations has a value of an unexpected type");
        service.Metadata.Labels.Should().BeEmpty();
    }

    [Fact]
    public void Read_MetadataIsNoObject_TakesNoNameFromBesideIt() =>
        Read("""{"metadata": 7, "name": "web"}""").Metadata.Name.Should().BeEmpty();

    [Theory]
    [InlineData("shop", "web", true)]
    [InlineData("shop.a", "web", false)]
    [InlineData("shop", "a.web", false)]
    [InlineData("shop", "a/web", false)]
    [InlineData("", "web", false)]
    public void IsServiceKey_Names_MustBeLabels(string space, string name, bool isKey) =>
        ObjectRules.IsServiceKey(new(space, name)).Should().Be(isKey);

    private static Service Read(string json) => JsonSerializer.Deserialize(json, WireJson.Default.ReceivedService)!.Object;
}
