from django.db import models


class Order(models.Model):
    customer = models.TextField()
    cents = models.IntegerField()
    invoice = models.TextField(null=True)
