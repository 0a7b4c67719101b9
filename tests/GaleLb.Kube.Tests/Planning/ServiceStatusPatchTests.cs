using System.Text.Json.Nodes;
using GaleLb.Kube.Model;
using GaleLb.Kube.Planning;

namespace GaleLb.Kube.Tests.Planning;

public sealed class ServiceStatusPatchTests
{
    private readonly TestCluster _cluster = new();

    [Fact]
    public void Publish_NewService_AddsFinalizerAddressAndConditionToItsVersion()
    {
        Service service = _cluster.Add("web");

        JsonObject? patch = ServiceStatusPatch.Publish(service, [new("203.0.113.1", "VIP")], new(Reason.Served, "It is."), default);

        patch!.ToJsonString().Should().Be(JsonNode.Parse(
            $$$"""
            {"metadata": {"resourceVersion": "{{{service.Metadata.ResourceVersion}}}", "finalizers": ["service.kubernetes.io/load-balancer-cleanup"]},
             "status": {"loadBalancer": {"ingress": [{"ip": "203.0.113.1", "ipMode": "VIP"}]}, "conditions": [{"status": "True",
               "reason": "Served", "message": "It is.", "lastTransitionTime": "0001-01-01T00:00:00Z", "type": "galelb.io/Ready"}]}}
            """)!.ToJsonString());
    }

    [Theory]
    [InlineData(true, "203.0.113.1", false)]
    [InlineData(false, "203.0.113.1", true)]
    [InlineData(true, "203.0.113.2", true)]
    public void Publish_ServedService_PatchesOnlyAMissingFinalizerOrAnotherAddress(bool hasFinalizer, string address, bool isPatched)
    {
        _cluster.Add("web");
        _cluster.Publish("web", address);
        Service service = _cluster["web"];
        service.Metadata.Finalizers = hasFinalizer ? [ServiceStatusPatch.Finalizer] : [];
        Verdict present = new(Reason.Served, service.Status.Conditions[0].Message);

        JsonObject? patch = ServiceStatusPatch.Publish(service, [new("203.0.113.1", "Proxy")], present, default);

        (patch?["metadata"]!["finalizers"]![0]!.ToString()).Should().Be(isPatched ? ServiceStatusPatch.Finalizer : null);
    }

    [Theory]
    [InlineData("ClusterIP", null, false, true, false, true)]
    [InlineData("LoadBalancer", "galelb.io/lb", true, true, false, true)]
    [InlineData("LoadBalancer", "galelb.io/lb", true, false, false, true)]
    [InlineData("LoadBalancer", "galelb.io/lb", false, true, true, false)]
    [InlineData("LoadBalancer", null, false, true, true, true)]
    [InlineData("LoadBalancer", null, false, true, false, false)]
    [InlineData("LoadBalancer", "other", true, true, false, false)]
    [InlineData("LoadBalancer", "other", true, false, true, false)]
    [InlineData("ClusterIP", null, false, false, false, false)]
    public void NeedsRelease_Service_OnlyIfItWasOfThisInstance(
        string type, string? named, bool isDeleted, bool hasCondition, bool wasInGroup, bool expected)
    {
        _cluster.Add("web", spec => (spec.Type, spec.LoadBalancerClass) = (type, named));
        if (hasCondition)
            _cluster.Publish("web", "203.0.113.1");
        Service service = _cluster["web"];
        service.Metadata.Finalizers = [ServiceStatusPatch.Finalizer];
        service.Metadata.DeletionTimestamp = isDeleted ? DateTimeOffset.UnixEpoch : null;

        ServiceStatusPatch.NeedsRelease(service, _cluster.Options, wasInGroup).Should().Be(expected);
    }

    [Theory]
    [InlineData("LoadBalancer", false)]
    [InlineData("ClusterIP", true)]
    public void NeedsRelease_DeletedServiceWithNothingOfThisInstance_IsFalse(string type, bool hasFinalizer)
    {
        Service service = _cluster.Add("web", spec => (spec.Type, spec.LoadBalancerClass) = (type, null));
        service.Metadata.Finalizers = hasFinalizer ? [ServiceStatusPatch.Finalizer] : [];
        service.Metadata.DeletionTimestamp = DateTimeOffset.UnixEpoch;

        ServiceStatusPatch.NeedsRelease(service, _cluster.Options with { WithoutClass = true }, wasInGroup: false).Should().BeFalse();
    }

    [Theory]
    [InlineData("Served", "", null)]
    [InlineData("Served", "Another message.", "earlier")]
    [InlineData("ServedWithL4", "", "earlier")]
    [InlineData("NoPods", "", "1970-01-01T00:00:00Z")]
    public void Annotate_ServedService_PatchesAnyChangeAndDatesOnlyThatOfTheStatus(string reason, string message, string? since)
    {
        _cluster.Add("web");
        _cluster.Publish("web", "203.0.113.1");
        _cluster["web"].Status.Conditions[0].LastTransitionTime = "earlier";

        JsonObject? patch =
            ServiceStatusPatch.Annotate(_cluster["web"], new(Enum.Parse<Reason>(reason), message), DateTimeOffset.UnixEpoch);

        (patch?["status"]!["conditions"]![0]!["lastTransitionTime"]!.ToString()).Should().Be(since);
    }
}
