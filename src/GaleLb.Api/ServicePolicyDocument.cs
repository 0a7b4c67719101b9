namespace GaleLb.Api;

/// <summary>Which nodes a service uses, how long connections last, and how many a client gets. The fields are those of a request.</summary>
public sealed partial record ServicePolicyDocument;
