"""Evaluates logged AWS requests with moto's IAM policy engine, and prints each denial. Usage: iam.py POLICY LOG

The access key names the caller: "operator" has POLICY and the documented optional permissions, "node" and "controlplane"
have the roles that the log creates, and "admin" is unrestricted.
"""

import json
import re
import sys
from pathlib import Path

from moto.core import DEFAULT_ACCOUNT_ID as ACCOUNT
from moto.iam.access_control import IAMPolicyStatement, PermissionResult
from moto.iam.policy_conditions import CONDITION_OPERATIONS

IAM = f"arn:aws:iam::{ACCOUNT}:"
CONTEXT_KEYS = r"aws:RequestedRegion|iam:AWSServiceName|(ec2|elasticloadbalancing):CreateAction|aws:(Request|Resource)Tag/.+"
DNS = {
    "Effect": "Allow",
    "Action": ["route53:" + action for action in ("ChangeResourceRecordSets", "GetChange", "GetHostedZone", "ListResourceRecordSets")],
    "Resource": "*",
}

type Context = dict[str, str]


def permits(statement: dict, action: str, resource: str, context: Context) -> bool:
    """moto treats an unknown operator and an absent key as true, and a false condition as an explicit denial."""
    values = {}
    for operator, keys in statement.get("Condition", {}).items():
        if operator not in CONDITION_OPERATIONS or not all(re.fullmatch(CONTEXT_KEYS, key) for key in keys):
            sys.exit(f"cannot evaluate the condition {operator} {keys}")
        values |= {key: context.get(key, "") for key in keys}
    if statement["Effect"] != "Allow":
        sys.exit(f"cannot evaluate the effect {statement['Effect']}")
    return IAMPolicyStatement(statement).is_action_permitted(action, resource, None, values) == PermissionResult.PERMITTED


def authorizations(request: dict, roles: dict[str, str]) -> list[tuple[str, str, Context]]:
    """Returns the action, resource and context of each authorization of a request, including its dependent actions."""
    service, action, params = request["Service"], request["Action"], request["Params"]
    name, ec2 = f"{'tag' if service == 'tagging' else service}:{action}", f"arn:aws:ec2:{request['Region']}:{ACCOUNT}:"
    tags = {
        "aws:RequestTag/" + value: params.get(key.removesuffix("Key") + "Value", "")
        for key, value in params.items()
        if re.fullmatch(r"(TagSpecification\.\d+\.Tag|Tag|Tags\.member)\.\d+\.Key", key)
    }

    resource = "*"  # matches only statements that apply to all resources
    if "InstanceProfileName" in params:
        resource = IAM + "instance-profile/" + params["InstanceProfileName"]
    elif "RoleName" in params:
        resource = IAM + "role/" + params["RoleName"]
    elif "S3Path" in params:
        resource = "arn:aws:s3:::" + params["S3Path"]
    elif "OpenIDConnectProviderArn" in params:
        resource = params["OpenIDConnectProviderArn"]
    elif action == "CreateOpenIDConnectProvider":
        resource = IAM + "oidc-provider/" + params["Url"].removeprefix("https://")
    elif action == "CreateVolume":
        resource = ec2 + "volume/*"
    # Each existing resource is authorized separately, with its own tags.
    existing = [{"aws:ResourceTag/" + key: value for key, value in its.items()} for its in request["ResourceTags"].values()]
    out = [(name, resource, tags | its) for its in existing or [{}]]

    if action == "CreateSecurityGroup":
        out.append((name, ec2 + "vpc/" + params["VpcId"], {}))
    if "TagSpecification.1.ResourceType" in params:
        out.append(("ec2:CreateTags", resource, tags | {"ec2:CreateAction": action}))
    if action.startswith("Create") and "Tags.member.1.Key" in params:
        tagging = action.replace("Create", "Tag") if service == "iam" else "AddTags"
        out.append((f"{service}:{tagging}", resource, tags | {service + ":CreateAction": action}))

    profile = params.get("InstanceProfileName" if action == "AddRoleToInstanceProfile" else "IamInstanceProfile.Name")
    if profile in roles:
        out.append(("iam:PassRole", IAM + "role/" + roles[profile], {}))

    # Only the first request of an account creates a service-linked role, and the operator sends that request.
    for applies, linked, role in [
        (action == "CreateLoadBalancer", "elasticloadbalancing.amazonaws.com", "AWSServiceRoleForElasticLoadBalancing"),
        (params.get("InstanceMarketOptions.MarketType") == "spot", "spot.amazonaws.com", "AWSServiceRoleForEC2Spot"),
    ]:
        if applies and request["Caller"] == "operator":
            out.append(("iam:CreateServiceLinkedRole", f"{IAM}role/aws-service-role/{linked}/{role}", {"iam:AWSServiceName": linked}))
    return out


def documented(path: Path) -> list[dict]:
    return json.loads(path.read_text().replace("REGION", "eu-central-1").replace("ACCOUNT", ACCOUNT).replace("BUCKET", "dev-issuer"))["Statement"]


def main() -> None:
    policy = Path(sys.argv[1])
    policies = {"operator": [*documented(policy), *documented(policy.with_name("aws-workload-identity-policy.json")), DNS]}
    roles: dict[str, str] = {}  # by instance profile
    for request in map(json.loads, Path(sys.argv[2]).read_text().splitlines()):
        caller, params = request["Caller"], request["Params"]
        if request["Action"] == "AddRoleToInstanceProfile":
            roles[params["InstanceProfileName"]] = params["RoleName"]
        if request["Action"] == "PutRolePolicy" and params["PolicyName"] == "clusterctl":
            policies["node" if params["RoleName"].endswith("-worker") else "controlplane"] = json.loads(params["PolicyDocument"])["Statement"]
        # The EBS driver reads the IOPS limit from the error of a dry run, and uses a default after any other error.
        if caller == "admin" or (request["Action"], params.get("DryRun")) == ("CreateVolume", "true"):
            continue
        for action, resource, context in authorizations(request, roles):
            if not any(permits(s, action, resource, context | {"aws:RequestedRegion": request["Region"]}) for s in policies[caller]):
                print(f"the {caller}'s policy denies {action} on {resource} in {request['Region']}")


main()
